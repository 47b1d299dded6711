// Unconfirmed peers: nodes that this one knows only from its disk.
//
// After a reboot, gossip finds its members through the managers. Without one, it knows nobody, so
// it finds nobody dead, and connections would go to the tasks of a board that never came back.
// Therefore, a node that restores its network state from disk counts the other nodes as lost until
// gossip reports them, and contacts them directly.

#include <algorithm>
#include <utility>
#include <vector>

#include "core/node/local_node.h"

namespace es::node {

namespace {

// How long peers stay unconfirmed after a complete network state has arrived. Must exceed
// kUnknownGracePeriod, in which a new leader finds the lost nodes itself. The remaining ones may be
// unreachable only for gossip.
constexpr Duration kUnconfirmedPeerTimeout = kUnknownGracePeriod + seconds(10);

}  // namespace

void LocalNode::add_unconfirmed_peers(Step& step, const agent::UpdateNetwork& update) {
  if (update.scope == wire::NetworkStateScope::kComplete)
    unconfirmed_until_ = step.now + kUnconfirmedPeerTimeout;
  if (update.scope != wire::NetworkStateScope::kRestored) return;
  for (const wire::NetworkState& state : update.put) {
    const auto* peer = std::get_if<wire::PeerRecord>(&state);
    if (peer == nullptr || peer->is_self || !is_numeric_ip(peer->ip) ||
        gossip_.members().contains(peer->id))
      continue;
    unconfirmed_peers_.push_back({peer->id, {peer->ip, options_.gossip_port}});
    step.out.add(agent::MarkNode{peer->id, true});
  }
  contact_unconfirmed_peers(step);
}

// A few at a time, because each one replies with all members that it knows.
void LocalNode::contact_unconfirmed_peers(Step& step) {
  for (size_t i = 0; i < std::min(unconfirmed_peers_.size(), gossip::kMaxSeeds); ++i) {
    gossip_.request_members(step.now, unconfirmed_peers_.front().address);
    std::rotate(unconfirmed_peers_.begin(), unconfirmed_peers_.begin() + 1,
                unconfirmed_peers_.end());
  }
  pump_gossip(step);
}

// Called with each session check. Also expires the unconfirmed peers.
void LocalNode::add_leader_to_gossip(Step& step) {
  if (step.now >= unconfirmed_until_) {
    for (const UnconfirmedPeer& one : std::exchange(unconfirmed_peers_, {}))
      step.out.add(agent::MarkNode{one.node, false});
  }
  // Gossip asks the managers only while it knows nobody else.
  const wire::ManagerAddress& leader = *link_.leader();
  if (leader.node == membership_.node || gossip_.members().contains(leader.node)) return;
  gossip_.request_members(step.now, {leader.address.ip, options_.gossip_port});
  pump_gossip(step);
}

}  // namespace es::node
