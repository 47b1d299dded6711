#include "services/daemon/api/lan_views.h"

#include <algorithm>
#include <set>

#include "core/model/node_lans.h"
#include "core/state/tables.h"

namespace es::daemon::api {

namespace {

struct NamedLans {
  std::string node;
  NodeLans lans;
};

// This node's row may be outdated or missing, because an overlap can cost the quorum.
std::vector<NamedLans> lans_of_live_nodes(const Backends& backends) {
  const NodeDescription& own = backends.host.description();
  const state::Tables* const tables = backends.cluster.tables();
  const NodeId self = backends.membership.status().node;
  const auto own_row = tables != nullptr ? tables->node(self) : nullptr;
  std::vector<NamedLans> all{
      {own_row ? own_row->description.hostname : own.hostname, NodeLans(own)}};
  if (tables == nullptr) return all;
  for (const auto& [id, node] : tables->rows<Node>()) {
    if (id != self && backends.cluster.liveness(id) != NodeState::kDown)
      all.push_back({node->description.hostname, NodeLans(node->description)});
  }
  std::ranges::sort(all, {}, &NamedLans::node);
  return all;
}

// The address needs up to 13 s to follow a task; see core/node/membership/address_election.cpp.
constexpr Duration kMaxFollowDelay = seconds(30);

// Returns the names of the nodes on which the service has served for a while; none if one is the holder.
std::set<std::string> nodes_without_address(const Backends& backends, const Service& service,
                                            const std::string& holder_ip) {
  const state::Tables& tables = *backends.cluster.tables();
  std::set<std::string> names;
  for (const state::Ref<Task>& task : tables.tasks_of_service(service.id)) {
    const state::Ref<Node> node = tables.node(task->node_id);
    if (!node || !is_serving(task->status) ||
        backends.cluster.liveness(node->id) == NodeState::kDown)
      continue;
    if (node->data_ip() == holder_ip || node->address.ip == holder_ip ||
        std::ranges::count(node->description.own_addresses, holder_ip) > 0)
      return {};
    if (backends.system.now() - task->status.timestamp > kMaxFollowDelay)
      names.insert(node->description.hostname);
  }
  return names;
}

// A release that has failed halfway can leave the label on two services.
std::string follow_error(const Backends& backends, const std::string& holder_ip) {
  // Without a leader, the tables do not say where the tasks are.
  if (backends.cluster.tables() == nullptr || !backends.membership.status().leader) return {};
  state::Ref<Service> followed;
  for (const auto& [id, service] : backends.cluster.tables()->rows<Service>()) {
    if (!service->spec.labels.contains(kFollowLabel)) continue;
    if (service->rollout) return {};
    if (followed)
      return "the floating address cannot follow both " + followed->spec.name + " and " +
             service->spec.name + "; remove the label " + kFollowLabel + " from one of them";
    followed = service;
  }
  if (!followed || holder_ip.empty()) return {};
  const std::set<std::string> names = nodes_without_address(backends, *followed, holder_ip);
  if (names.empty()) return {};
  return "the floating address is at " + holder_ip + ", but service " + followed->spec.name +
         " runs on " + *names.begin() +
         ", which is in another subnet or has a problem with its network; run `edgeswarm doctor` "
         "there, or give the service a constraint";
}

}  // namespace

std::vector<schema::NetworkOverlap> network_overlaps(const Backends& backends) {
  const std::vector<NamedLans> nodes = lans_of_live_nodes(backends);
  std::vector<schema::NetworkOverlap> all;
  const auto check = [&](const Network& network) {
    for (const auto& [node, lans] : nodes) {
      const auto overlap = lans.overlap_with(network);
      if (!overlap) continue;
      if (all.empty() || all.back().network != network.spec.name)
        all.push_back({network.spec.name, overlap->subnet, overlap->lan, {}});
      if (all.back().lan == overlap->lan) all.back().nodes.push_back(node);
    }
  };
  // After a restart without a quorum, the tables may lack the last changes.
  const state::Tables* const tables = backends.cluster.tables();
  if (tables != nullptr && backends.membership.status().leader) {
    for (const auto& [id, network] : tables->rows<Network>()) check(*network);
  } else {
    for (const Network& network : backends.tasks.local_networks()) check(network);
  }
  return all;
}

std::string overlap_on_failed_paths(const state::Tables& tables, const Node& node) {
  for (const auto& [id, end] : tables.rows<Node>()) {
    if (id != node.id && !has_failed(node.description.paths.state_of(id))) continue;
    const NodeLans lans(end->description);
    for (const auto& [network_id, network] : tables.rows<Network>()) {
      if (const auto overlap = lans.overlap_with(*network))
        return "no data path: network " + network->spec.name + " (" + overlap->subnet +
               ") overlaps the LAN of " + end->description.hostname +
               "; `edgeswarm status` names the remedy";
    }
  }
  return {};
}

std::string floating_address_error(const Backends& backends, const FloatingStatus& status) {
  if (!status.error.empty()) return status.error;
  if (status.is_on_lan) return follow_error(backends, status.holder_ip);
  const Result<FloatingAddress> address = parse_floating_address(status.address);
  if (!address.ok() || backends.cluster.tables() == nullptr) return {};
  const auto can_hold = [&](const NamedLans& one) { return one.lans.contains(address->ip); };
  if (std::ranges::any_of(lans_of_live_nodes(backends), can_hold)) return {};
  return "no running board is in the network of the floating address " + status.address +
         "; choose one in the boards' subnet with `edgeswarm swarm update --floating-addr`";
}

}  // namespace es::daemon::api
