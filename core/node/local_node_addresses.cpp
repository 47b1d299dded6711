// Addresses of the managers and of this node.
//
// A node is identified by its certificate, not by its address, because boards get a new address
// with every lease. The leader says which nodes are managers (SessionInfo). The best source for the
// address of a manager is the manager itself: by gossip, in its hello as leader, or in its reply to
// discovery. The next best are the tables, which contain the address of its last registration. A
// node keeps the addresses on its disk. If no node that it knows replies, it searches the LAN.

#include <algorithm>
#include <utility>

#include "core/node/local_node.h"

namespace es::node {

// The address that an alive member announces by gossip is never older than the tables.
SocketAddress LocalNode::current_address(const wire::ManagerAddress& manager) const {
  if (manager.node == membership_.node) return options_.address;
  const auto member = gossip_.members().find(manager.node);
  if (member == gossip_.members().end() ||
      member->second.record.state != gossip::MemberState::kAlive)
    return manager.address;
  return {member->second.record.address.ip, manager.address.port};
}

void LocalNode::set_managers(Step& step, std::vector<wire::ManagerAddress> managers) {
  if (managers.empty()) return;
  for (wire::ManagerAddress& manager : managers) manager.address = current_address(manager);
  update_former_managers(managers);
  hinted_leader_ = {};
  use_managers(step, std::move(managers));
}

void LocalNode::use_managers(Step& step, std::vector<wire::ManagerAddress> managers) {
  if (managers == membership_.managers) return;
  link_.set_managers(managers);
  if (replica_) {
    for (const wire::ManagerAddress& manager : managers) replica_->add_address(manager);
  }
  membership_.managers = std::move(managers);
  membership_dirty_ = true;
  gossip_.set_seeds(step.now, gossip_seeds());
}

void LocalNode::set_manager_address(Step& step, NodeId node, const SocketAddress& address) {
  if (address.empty() || node == membership_.node) return;
  std::vector<wire::ManagerAddress> managers = membership_.managers;
  for (wire::ManagerAddress& manager : managers) {
    if (manager.node == node) manager.address = address;
  }
  use_managers(step, std::move(managers));
}

void LocalNode::update_address_from_gossip(Step& step, const gossip::MemberRecord& record) {
  if (record.state != gossip::MemberState::kAlive) return;
  for (const wire::ManagerAddress& manager : membership_.managers) {
    if (manager.node != record.node || manager.address.ip == record.address.ip) continue;
    return set_manager_address(step, record.node, {record.address.ip, manager.address.port});
  }
}

// Post: other nodes learn the address from the next Register and by gossip.
void LocalNode::set_own_address(SocketAddress address) {
  options_.address = std::move(address);
  membership_.address = options_.address;
  for (wire::ManagerAddress& manager : membership_.managers) {
    if (manager.node != membership_.node) continue;
    manager.address = options_.address;
    if (replica_) replica_->add_address(manager);
  }
  link_.set_managers(membership_.managers);
  membership_dirty_ = true;
}

void LocalNode::on(Step& step, const AddressChanged& event) {
  if (event.address == options_.address || fence_reason_) return;
  step.legacy_log("the address of this node changed from " + options_.address.to_string() + " to " +
                  event.address.to_string());
  set_own_address(event.address);
  gossip_.set_address(step.now, {event.address.ip, options_.gossip_port});
  agent_.session_closed();
  link_.reopen(step.now);
}

// Asks these managers at once. One that leads, or knows the leader, makes a new session possible.
void LocalNode::on(Step& step, const ManagersFound& event) {
  if (fence_reason_) return;
  std::vector<SocketAddress> seeds = gossip_seeds();
  for (const wire::ManagerAddress& found : event.managers) {
    if (found.node == membership_.node) continue;
    set_manager_address(step, found.node, found.address);
    seeds.insert(seeds.begin(), {found.address.ip, options_.gossip_port});
    if (link_.session() == 0) send_register(step, found);
  }
  gossip_.join(step.now, std::move(seeds));
}

void LocalNode::on(Step& step, const SecretDrawn& event) {
  if (leader_) leader_->secret_drawn(step.now, event.secret);
}

// Every member has a session with the leader, even the leader itself. If this node has none for a
// while, there is no leader, or its address is unknown. In both cases, it helps to find other
// managers.
void LocalNode::discover_managers(Step& step) {
  if (link_.session() != 0) {
    discover_at_ = kNever;
    discovery_backoff_ = kMinDiscoveryBackoff;
    return;
  }
  if (discover_at_ == kNever) discover_at_ = step.now + kDiscoveryDelay;
  if (step.now < discover_at_) return;
  discover_at_ = step.now + discovery_backoff_;
  discovery_backoff_ = std::min(discovery_backoff_ * 2, kMaxDiscoveryBackoff);
  step.out.add(DiscoverManagers{});
  contact_unconfirmed_peers(step);
}

}  // namespace es::node
