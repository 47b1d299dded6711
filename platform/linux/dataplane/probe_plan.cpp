#include "platform/linux/dataplane/probe_plan.h"

#include <algorithm>

namespace es::dataplane {

namespace {

// Other nodes that stand for the LAN if the gateway is missing or silent. Some may be switched off.
constexpr size_t kMaxLanHosts = 3;

// True if the node's tunnel must be open, because this node uses it to reach a task there.
bool has_task_behind_tunnel(const dns::NameTable& names, NodeId node) {
  return std::ranges::any_of(names.tasks_on(node),
                             [](const wire::Endpoint* task) { return task->may_get_traffic(); });
}

// Two nodes are WireGuard peers of each other if both have a task in the same encrypted network. This
// node learns of such a task only while it has one there, too.
bool has_encrypted_task(const dns::NameTable& names, NodeId node) {
  return std::ranges::any_of(names.tasks_on(node), [](const wire::Endpoint* task) {
    return task->is_running && std::ranges::any_of(task->addresses, &NetworkAddress::is_encrypted);
  });
}

// The largest packet that tasks send to other nodes. An operator may have lowered the MTU of all
// networks because the path drops larger ones. The ingress network counts only if it is used.
uint32_t largest_packet_bytes(const dns::NameTable& names, const Overlay& overlay) {
  uint32_t largest = 0;
  for (const auto& [id, range] : names.networks()) {
    if (!range.is_ingress || names.has_published_ports())
      largest = std::max(largest, overlay.mtu_of(id));
  }
  return largest == 0 ? overlay.mtu() : largest;
}

}  // namespace

ProbePlan make_probe_plan(NetworkNamespace netns, const dns::NameTable& names,
                          const Overlay& overlay, const std::vector<NodeId>& nodes,
                          bool all_have_tunnels) {
  ProbePlan plan{std::move(netns), largest_packet_bytes(names, overlay), {}};
  for (const wire::PeerRecord& peer : overlay.nodes()) {
    const auto ip = parse_ipv4(peer.ip);
    if (peer.is_self) plan.own_address = peer.address;
    if (peer.is_self || !ip || peer.address == 0) continue;
    if (plan.lan_hosts.size() < kMaxLanHosts) plan.lan_hosts.push_back(*ip);
    if (std::ranges::count(nodes, peer.id) > 0 &&
        (all_have_tunnels || has_task_behind_tunnel(names, peer.id)))
      plan.nodes[peer.address] = peer.id;
    if (plan.nodes.contains(peer.address) && has_encrypted_task(names, peer.id))
      plan.encrypted.insert(peer.address);
  }
  return plan;
}

}  // namespace es::dataplane
