#include "core/dispatcher/network_facts.h"

#include <algorithm>

#include "core/state/addresses.h"

namespace es::dispatcher {

namespace {

bool is_ingress(const PublishedPort& port) { return port.mode == PublishMode::kIngress; }

bool publishes(const state::Ref<Service>& service) {
  return service && std::ranges::any_of(service->endpoint.ports, is_ingress);
}

// A node learns nothing about networks in which it has no task.
template <class Place>
void keep_within(const std::set<NetworkId>& networks, std::vector<Place>& places) {
  std::erase_if(places, [&](const Place& place) { return !networks.contains(place.network); });
}

std::optional<wire::NetworkFact> network_fact(const state::Ref<Network>& network) {
  if (!network) return std::nullopt;
  return wire::NetworkRange{network->id,          network->subnet,       network->spec.ingress,
                            network->spec.name,   network->spec.mtu,     network->spec.encrypted,
                            network->ipv6_prefix, network->spec.internal};
}

std::optional<wire::NetworkFact> service_fact(const std::set<NetworkId>& networks,
                                              std::optional<wire::ServiceEntry> entry) {
  if (!entry) return std::nullopt;
  keep_within(networks, entry->places);
  if (entry->places.empty() && entry->ports.empty()) return std::nullopt;
  return wire::NetworkFact(std::move(*entry));
}

bool lacks_tunnel(const state::Ref<Node>& node) {
  return node && !node->description.overlay_networks;
}

std::optional<wire::NetworkFact> task_fact(const state::Tables& tables, NodeId node,
                                           const std::set<NetworkId>& networks,
                                           std::optional<wire::Endpoint> endpoint) {
  if (!endpoint) return std::nullopt;
  keep_within(networks, endpoint->addresses);
  const auto place = tables.node(endpoint->node);
  if (endpoint->node != node && (lacks_tunnel(place) || lacks_tunnel(tables.node(node))))
    return std::nullopt;
  if (place && !place->description.ipv6_networks) {
    for (NetworkAddress& one : endpoint->addresses) one.ipv6_prefix = 0;
  }
  if (endpoint->node != node) endpoint->host_ports.clear();
  if (endpoint->host_ports.empty() && !publishes(tables.service(endpoint->service)))
    std::erase_if(endpoint->addresses, [](const auto& one) { return !is_shared(one); });
  if (endpoint->addresses.empty()) return std::nullopt;
  return wire::NetworkFact(std::move(*endpoint));
}

}  // namespace

bool is_for_all(const state::Tables& tables, ServiceId service) {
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

std::set<wire::FactId> facts_about(const state::Tables& tables, NetworkId network) {
  std::set<wire::FactId> facts{wire::FactId{network.bits}};
  const auto members = tables.network_members().find(network);
  if (members != tables.network_members().end()) {
    for (const auto& [node, tasks] : members->second) {
      for (const TaskId task : tasks) facts.insert(wire::FactId{task.bits});
    }
  }
  for (const ServiceId service : tables.services_in(network))
    facts.insert(wire::FactId{service.bits});
  const auto ingress = tables.network_by_name(kIngressName);
  if (!ingress || ingress->id != network) return facts;
  for (const auto& [port, service] : tables.published_ports()) {
    if (!facts.insert(wire::FactId{service.bits}).second) continue;
    for (const auto& task : tables.tasks_of_service(service))
      facts.insert(wire::FactId{task->id.bits});
  }
  return facts;
}

std::optional<wire::ServiceEntry> entry_of(const state::Ref<Service>& service) {
  if (!service) return std::nullopt;
  wire::ServiceEntry entry{service->id, service->spec.name, {}, service->endpoint.ports};
  std::erase_if(entry.ports, [](const auto& port) { return !is_ingress(port); });
  const auto& virtual_addresses = service->endpoint.virtual_addresses;
  for (const NetworkAttachmentConfig& one : service->spec.task->networks) {
    const auto network = NetworkId::parse(one.target);
    if (!network) continue;
    const auto known = std::ranges::find(virtual_addresses, *network, &NetworkAddress::network);
    entry.places.push_back(
        {*network, one.aliases, known == virtual_addresses.end() ? 0 : known->address});
  }
  return entry.places.empty() && entry.ports.empty() ? std::nullopt
                                                     : std::optional(std::move(entry));
}

std::optional<wire::Endpoint> endpoint_of(const state::Ref<Task>& task) {
  if (!task) return std::nullopt;
  wire::Endpoint endpoint;
  endpoint.id = task->id;
  endpoint.node = task->node_id;
  endpoint.service = task->service_id;
  endpoint.slot = static_cast<uint32_t>(task->slot);  // there are fewer replicas
  endpoint.host_ports = task->host_ports;
  endpoint.is_running = is_serving(task->status) && task->desired_state <= TaskState::kRunning;
  state::each_address(*task, [&](const NetworkAddress& one) { endpoint.addresses.push_back(one); });
  return endpoint.addresses.empty() ? std::nullopt : std::optional(std::move(endpoint));
}

std::optional<wire::NetworkFact> fact_for(const state::Tables& tables, NodeId node,
                                          const std::set<NetworkId>& networks, wire::FactId id) {
  if (networks.empty()) return std::nullopt;
  if (const auto known = tables.node(NodeId{id.bits})) {
    const NetworkPlan plan = tables.cluster() ? tables.cluster()->network_plan : NetworkPlan();
    return wire::NodePlace{known->id,
                           known->data_ip(),
                           known->network_address.address,
                           known->id == node,
                           known->description.tunnel_key,
                           known->network_address.ipv6_prefix,
                           plan.data_port,
                           plan.tunnel_secret,
                           known->description.own_addresses};
  }
  if (networks.contains(NetworkId{id.bits}))
    return network_fact(state::find_row<Network>(tables.rows<Network>(), NetworkId{id.bits}));
  if (const auto service = tables.service(ServiceId{id.bits}))
    return service_fact(networks, entry_of(service));
  return task_fact(tables, node, networks, endpoint_of(tables.task(TaskId{id.bits})));
}

}  // namespace es::dispatcher
