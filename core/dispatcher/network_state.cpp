#include "core/dispatcher/network_state.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/model/container_name.h"
#include "core/model/placeholders.h"
#include "core/model/static_address.h"
#include "core/state/addresses.h"

namespace es::dispatcher {

namespace {

bool is_ingress(const PublishedPort& port) { return port.mode == PublishMode::kIngress; }

bool publishes(const state::Ref<Service>& service) {
  return service && service->endpoint.has_ingress_port();
}

// A node learns nothing about networks in which it has no task.
template <class Item>
void keep_within(const std::set<NetworkId>& networks, std::vector<Item>& items) {
  std::erase_if(items, [&](const Item& item) { return !networks.contains(item.network); });
}

bool encrypts(const state::Ref<Node>& node) { return node && encrypts_by_default(*node); }

bool is_encrypted_by_default(const state::Ref<Network>& network) {
  return network && network->spec.default_encryption == DefaultEncryption::kOn;
}

std::optional<wire::NetworkState> network_range_for(const state::Ref<Node>& receiver,
                                                    const state::Ref<Network>& network) {
  if (!network) return std::nullopt;
  const bool by_default = is_encrypted_by_default(network) && encrypts(receiver);
  return wire::NetworkRange{
      network->id,          network->subnet,        network->spec.ingress,
      network->spec.name,   network->spec.mtu,      network->spec.encrypted || by_default,
      network->ipv6_prefix, network->spec.internal, by_default};
}

std::optional<wire::NetworkState> service_entry_for(const std::set<NetworkId>& networks,
                                                    std::optional<wire::ServiceEntry> entry) {
  if (!entry) return std::nullopt;
  keep_within(networks, entry->vips);
  if (entry->vips.empty() && entry->ports.empty()) return std::nullopt;
  return wire::NetworkState(std::move(*entry));
}

bool lacks_tunnel(const state::Ref<Node>& node) {
  return node && !node->description.overlay_networks;
}

// The host name that the agent gives the container. Empty if the service sets none, or one with
// which the container cannot start.
std::string dns_name_of(const state::Tables& tables, const Task& task,
                        const state::Ref<Node>& host) {
  if (task.spec->container.hostname.empty() || !host) return {};
  ContainerSpec container;
  container.hostname = task.spec->container.hostname;
  PlaceholderValues values = placeholder_values(task, host->id, host->description);
  const auto service = tables.service(task.service_id);
  if (service && reads_service_labels(container)) values.service_labels = service->spec.labels;
  const bool is_valid = replace_placeholders(container, values).ok() &&
                        container.hostname.size() <= kMaxContainerHostnameBytes;
  return is_valid ? lowered(container.hostname) : std::string();
}

wire::PeerPaths paths_for(NodeId receiver, const Node& peer) {
  const NodeDescription& described = peer.description;
  return {described.task_networks && described.overlay_networks, described.paths.needs_tunnels(),
          has_failed(described.paths.state_of(receiver))};
}

std::optional<wire::NetworkState> endpoint_for(const state::Tables& tables, NodeId node,
                                               const std::set<NetworkId>& networks,
                                               const state::Ref<Task>& task) {
  std::optional<wire::Endpoint> endpoint = endpoint_of(task);
  if (!endpoint) return std::nullopt;
  keep_within(networks, endpoint->addresses);
  const auto host = tables.node(endpoint->node);
  if (endpoint->node != node && (lacks_tunnel(host) || lacks_tunnel(tables.node(node))))
    return std::nullopt;
  if (host && !host->description.ipv6_networks) {
    for (NetworkAddress& one : endpoint->addresses) one.ipv6_prefix = 0;
  }
  // The tasks of a removed node count as encrypted, so that nothing is sent to them in clear.
  if (encrypts(tables.node(node)) && (!host || encrypts(host))) {
    for (NetworkAddress& one : endpoint->addresses)
      one.is_encrypted |=
          is_encrypted_by_default(state::find_row<Network>(tables.rows<Network>(), one.network));
  }
  endpoint->needs_masquerade = host && host->id != node && host->description.lacks_policy_routing;
  if (!host) endpoint->is_fallback = false;
  if (endpoint->node != node) endpoint->host_ports.clear();
  if (endpoint->host_ports.empty() && !publishes(tables.service(endpoint->service)))
    std::erase_if(endpoint->addresses, [](const auto& one) { return !is_shared(one); });
  if (endpoint->addresses.empty()) return std::nullopt;
  if (std::ranges::any_of(endpoint->addresses, is_shared))
    endpoint->hostname = dns_name_of(tables, *task, host);
  return wire::NetworkState(std::move(*endpoint));
}

}  // namespace

bool publishes_ingress_port(const state::Tables& tables, ServiceId service) {
  return publishes(tables.service(service));
}

std::set<NetworkId> networks_of(const state::Tables& tables, NodeId node) {
  std::set<NetworkId> networks;
  bool publishes = !tables.published_ports().empty();
  for (const auto& task : tables.tasks_of_node(node)) {
    state::each_address(*task, [&](const NetworkAddress& one) {
      if (is_shared(one)) networks.insert(one.network);
      publishes = publishes || !task->host_ports.empty();
    });
  }
  const auto ingress = tables.network_by_name(kIngressName);
  if (ingress && publishes) networks.insert(ingress->id);
  return networks;
}

std::set<wire::NetworkStateId> state_ids_of(const state::Tables& tables, NetworkId network) {
  std::set<wire::NetworkStateId> ids{wire::NetworkStateId{network.bits}};
  const auto members = tables.network_members().find(network);
  if (members != tables.network_members().end()) {
    for (const auto& [node, tasks] : members->second) {
      for (const TaskId task : tasks) ids.insert(wire::NetworkStateId{task.bits});
    }
  }
  for (const ServiceId service : tables.services_in(network))
    ids.insert(wire::NetworkStateId{service.bits});
  const auto ingress = tables.network_by_name(kIngressName);
  if (!ingress || ingress->id != network) return ids;
  for (const auto& [port, service] : tables.published_ports()) {
    if (!ids.insert(wire::NetworkStateId{service.bits}).second) continue;
    for (const auto& task : tables.tasks_of_service(service))
      ids.insert(wire::NetworkStateId{task->id.bits});
  }
  return ids;
}

std::optional<wire::ServiceEntry> entry_of(const state::Ref<Service>& service) {
  if (!service) return std::nullopt;
  wire::ServiceEntry entry{service->id, service->spec.name, {}, service->endpoint.ports};
  entry.stack = label_value(service->spec.labels, kStackLabel);
  entry.container_name = lowered(container_name_pattern(*service->spec.task));
  std::erase_if(entry.ports, [](const auto& port) { return !is_ingress(port); });
  const auto& vips = service->endpoint.vips;
  for (const NetworkAttachmentConfig& one : service->spec.task->networks) {
    const auto network = NetworkId::parse(one.target);
    if (!network) continue;
    const auto known = std::ranges::find(vips, *network, &NetworkAddress::network);
    entry.vips.push_back({*network, one.aliases, known == vips.end() ? 0 : known->address});
    entry.vips.back().is_source = has_static_address(service->spec, entry.vips.back().address) &&
                                  may_send_from_static_address(service->spec);
  }
  return entry.vips.empty() && entry.ports.empty() ? std::nullopt : std::optional(std::move(entry));
}

std::optional<wire::Endpoint> endpoint_of(const state::Ref<Task>& task) {
  if (!task || task->connectivity == Connectivity::kFenced) return std::nullopt;
  wire::Endpoint endpoint;
  endpoint.id = task->id;
  endpoint.node = task->node_id;
  endpoint.service = task->service_id;
  endpoint.slot = static_cast<uint32_t>(task->slot);  // the replica limit fits into 32 bits
  endpoint.host_ports = task->host_ports;
  endpoint.is_running = is_serving(task->status) && task->desired_state <= TaskState::kRunning;
  endpoint.is_fallback = !endpoint.is_running && may_answer(*task, task->status);
  endpoint.is_starting = !endpoint.may_get_traffic() && container_runs(task->status) &&
                         task->desired_state <= TaskState::kComplete;
  state::each_address(*task, [&](const NetworkAddress& one) { endpoint.addresses.push_back(one); });
  return endpoint.addresses.empty() ? std::nullopt : std::optional(std::move(endpoint));
}

std::optional<wire::NetworkState> state_for_node(const state::Tables& tables, NodeId node,
                                                 const std::set<NetworkId>& networks,
                                                 wire::NetworkStateId id) {
  if (networks.empty()) return std::nullopt;
  if (const auto known = tables.node(NodeId{id.bits})) {
    const NetworkPlan plan = tables.cluster() ? tables.cluster()->network_plan : NetworkPlan();
    return wire::PeerRecord{known->id,
                            known->data_ip(),
                            known->network_address.address,
                            known->id == node,
                            known->description.tunnel_key,
                            known->network_address.ipv6_prefix,
                            plan.data_port,
                            plan.tunnel_secret,
                            known->description.own_addresses,
                            paths_for(node, *known)};
  }
  if (networks.contains(NetworkId{id.bits}))
    return network_range_for(tables.node(node),
                             state::find_row<Network>(tables.rows<Network>(), NetworkId{id.bits}));
  if (const auto service = tables.service(ServiceId{id.bits}))
    return service_entry_for(networks, entry_of(service));
  return endpoint_for(tables, node, networks, tables.task(TaskId{id.bits}));
}

}  // namespace es::dispatcher
