#include "core/node/membership/peer_discovery.h"

#include <algorithm>
#include <utility>

namespace es::node {

namespace {

// How long peers stay unconfirmed after a complete network state has arrived. Must exceed
// kUnknownGracePeriod, in which a new leader finds the lost nodes itself. The remaining ones may be
// unreachable only for gossip.
constexpr Duration kUnconfirmedPeerTimeout = kUnknownGracePeriod + seconds(10);

}  // namespace

void PeerDiscovery::start(Instant now, const SocketAddress& address) {
  if (address != membership_.record().address) set_own_address(address);
  membership_.forget_removed(gossip_, manager_.tables());
  gossip_.join(now, gossip_seeds());
}

std::vector<SocketAddress> PeerDiscovery::gossip_seeds() const {
  std::vector<SocketAddress> seeds;
  for (const wire::ManagerAddress& manager : membership_.record().managers) {
    if (manager.node != membership_.record().node)
      seeds.push_back({manager.address.ip, gossip_port_});
  }
  return seeds;
}

// The address that an alive member announces by gossip is never older than the tables.
wire::ManagerAddress PeerDiscovery::locate(wire::ManagerAddress manager) const {
  const auto member = gossip_.members().find(manager.node);
  if (manager.node == membership_.record().node)
    manager.address = membership_.record().address;
  else if (member != gossip_.members().end() &&
           member->second.record.state == gossip::MemberState::kAlive)
    manager.address.ip = member->second.record.address.ip;
  return manager;
}

// Once gossip knows a node, it decides.
void PeerDiscovery::set_absent(Step& step, std::set<NodeId> absent) {
  std::vector<NodeId> changed;
  std::ranges::set_symmetric_difference(absent, absent_, std::back_inserter(changed));
  absent_ = std::move(absent);
  for (const NodeId node : changed) {
    const bool is_unconfirmed = std::ranges::count(unconfirmed_, node, &UnconfirmedPeer::node) > 0;
    if (node != step.self && !is_unconfirmed && !gossip_.members().contains(node))
      paths_.mark_node(step, node, absent_.contains(node));
  }
}

void PeerDiscovery::update(Step& step, const wire::SessionInfo& info) {
  set_absent(step, {info.absent_nodes.begin(), info.absent_nodes.end()});
  std::vector<wire::ManagerAddress> managers;
  for (const wire::ManagerAddress& manager : info.managers) managers.push_back(locate(manager));
  const wire::Membership before = membership_.update(step, info, std::move(managers));
  if (membership_.record().managers != before.managers) use_managers(step.now);
  if (membership_.record().removed_nodes == before.removed_nodes) return;
  for (const NodeId node : before.removed_nodes) gossip_.remember(node);
  membership_.forget_removed(gossip_, manager_.tables());
}

void PeerDiscovery::use_managers(Instant now) {
  session_.set_managers(membership_.record().managers);
  for (const wire::ManagerAddress& one : membership_.record().managers) manager_.add_address(one);
  gossip_.set_seeds(now, gossip_seeds());
}

void PeerDiscovery::set_manager_address(Instant now, NodeId node, const SocketAddress& address) {
  if (address.empty() || node == membership_.record().node) return;
  if (membership_.set_address(node, address)) use_managers(now);
}

void PeerDiscovery::set_own_address(const SocketAddress& address) {
  const wire::Membership& record = membership_.record();
  membership_.set_address(record.node, address);
  session_.set_managers(record.managers);
  for (const wire::ManagerAddress& one : record.managers) {
    if (one.node == record.node) manager_.add_address(one);
  }
}

void PeerDiscovery::own_address_changed(Step& step, const SocketAddress& address) {
  if (address == membership_.record().address) return;
  step.log("discovery")
      .info("the address of this node changed",
            {{"from", membership_.record().address}, {"to", address}});
  set_own_address(address);
  gossip_.set_address(step.now, {address.ip, gossip_port_});
  session_.reopen(step, "this node has a new address");
}

// Asks these managers at once. One that leads, or knows the leader, makes a new session possible.
void PeerDiscovery::managers_found(Step& step, const std::vector<wire::ManagerAddress>& managers) {
  std::vector<SocketAddress> seeds = gossip_seeds();
  for (const wire::ManagerAddress& found : managers) {
    if (found.node == step.self) continue;
    set_manager_address(step.now, found.node, found.address);
    seeds.insert(seeds.begin(), {found.address.ip, gossip_port_});
    if (!session_.is_open()) session_.send_register(step, found);
  }
  gossip_.join(step.now, std::move(seeds));
}

// Every member has a session with the leader, even the leader itself. If this node has none for a
// while, there is no leader, or its address is unknown. In both cases, it helps to find other
// managers.
void PeerDiscovery::advance(Step& step) {
  if (session_.is_open()) {
    discover_at_ = kNever;
    return backoff_.reset();
  }
  if (discover_at_ == kNever) discover_at_ = step.now + kDiscoveryDelay;
  if (step.now < discover_at_) return;
  discover_at_ = step.now + backoff_.next();
  step.out.add(DiscoverManagers{});
  contact_unconfirmed_peers(step);
}

void PeerDiscovery::pump_gossip(Step& step) {
  gossip::Output output = gossip_.take_output();
  for (gossip::Datagram& datagram : output.datagrams)
    step.out.add(SendDatagram{std::move(datagram.to), std::move(datagram.bytes)});
  for (gossip::SyncTo& sync : output.syncs)
    step.out.add(SendSync{std::move(sync.to), std::move(sync.bytes)});
  for (const gossip::MemberRecord& member : output.events) member_changed(step, member);
  for (const NodeId node : output.missed_acks) paths_.check_in_use(step.now, node);
  for (const NodeId node : output.extra_timeouts) {
    const auto member = gossip_.members().find(node);
    const Duration extra =
        member == gossip_.members().end() ? Duration{} : member->second.extra_timeout;
    step.out.add(ExtendTimeouts{node, extra});
    session_.set_extra_timeout(node, extra);
    if (Leader* const leader = manager_.leader()) leader->set_extra_timeout(node, extra);
  }
}

void PeerDiscovery::member_changed(Step& step, const gossip::MemberRecord& member) {
  const auto& managers = membership_.record().managers;
  const auto moved = std::find_if(managers.begin(), managers.end(), [&](const auto& one) {
    return one.node == member.node && one.address.ip != member.address.ip;
  });
  if (member.state == gossip::MemberState::kAlive && moved != managers.end())
    set_manager_address(step.now, member.node, {member.address.ip, moved->address.port});
  std::erase_if(unconfirmed_, [&](const UnconfirmedPeer& one) { return one.node == member.node; });
  manager_.member_changed(step, member);
  // Without waiting for the leader, which may be on the lost node. A node that has left does not
  // count, because any member can claim that. A node that really leaves announces this on its
  // sessions, and closes them.
  const bool is_dead = member.state == gossip::MemberState::kDead;
  paths_.mark_node(step, member.node, is_dead);
  if (is_dead) session_.peer_reported_dead(step.now, member.node);
}

void PeerDiscovery::add_unconfirmed_peers(Step& step, const agent::UpdateNetwork& update) {
  if (update.scope == wire::NetworkStateScope::kComplete)
    unconfirmed_until_ = step.now + kUnconfirmedPeerTimeout;
  if (update.scope != wire::NetworkStateScope::kRestored) return;
  for (const wire::NetworkState& state : update.put) {
    const auto* peer = std::get_if<wire::PeerRecord>(&state);
    if (peer == nullptr || peer->is_self || !is_numeric_ip(peer->ip) ||
        gossip_.members().contains(peer->id))
      continue;
    unconfirmed_.push_back({peer->id, {peer->ip, gossip_port_}});
    paths_.mark_node(step, peer->id, true);
  }
  contact_unconfirmed_peers(step);
}

// A few at a time, because each one replies with all members that it knows.
void PeerDiscovery::contact_unconfirmed_peers(Step& step) {
  for (size_t i = 0; i < std::min(unconfirmed_.size(), gossip::kMaxSeeds); ++i) {
    gossip_.request_members(step.now, unconfirmed_.front().address);
    std::rotate(unconfirmed_.begin(), unconfirmed_.begin() + 1, unconfirmed_.end());
  }
  pump_gossip(step);
}

void PeerDiscovery::session_checked(Step& step) {
  if (step.now >= unconfirmed_until_) {
    for (const UnconfirmedPeer& one : std::exchange(unconfirmed_, {}))
      paths_.mark_node(step, one.node, absent_.contains(one.node));
  }
  // Gossip asks the managers only while it knows nobody else.
  const wire::ManagerAddress& leader = *session_.link().leader();
  if (leader.node == step.self || gossip_.members().contains(leader.node)) return;
  gossip_.request_members(step.now, {leader.address.ip, gossip_port_});
  pump_gossip(step);
}

}  // namespace es::node
