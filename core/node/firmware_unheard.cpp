// Nodes that this one knows only from its disk.
//
// After a reboot, gossip finds its members through the managers. Without one, it knows nobody, so
// it finds nobody dead, and connections would go to the tasks of a board that never came back.
// Therefore, a node that recalls its networks from disk counts the other nodes as lost until gossip
// hears of them, and asks them directly.

#include <algorithm>
#include <utility>
#include <vector>

#include "core/node/local_node.h"

namespace es::node {

namespace {

// Until a new leader has found the lost nodes itself. Others may be out of reach only for gossip.
constexpr Duration kUnheardPatience = kUnknownGrace + seconds(10);

}  // namespace

void LocalNode::note_unheard(Step& step, const agent::UpdateNetwork& update) {
  if (update.scope == wire::FactScope::kComplete) unheard_until_ = step.now + kUnheardPatience;
  if (update.scope != wire::FactScope::kRecalled) return;
  for (const wire::NetworkFact& fact : update.facts) {
    const auto* place = std::get_if<wire::NodePlace>(&fact);
    if (place == nullptr || place->is_here || !is_numeric_ip(place->ip) ||
        gossip_.members().contains(place->id))
      continue;
    unheard_.push_back({place->id, {place->ip, options_.gossip_port}});
    step.out.add(agent::MarkNode{place->id, true});
  }
  ask_unheard(step);
}

// A few at a time, because each one answers with all members that it knows.
void LocalNode::ask_unheard(Step& step) {
  for (size_t i = 0; i < std::min(unheard_.size(), gossip::kMaxSeeds); ++i) {
    gossip_.introduce(step.now, unheard_.front().address);
    std::rotate(unheard_.begin(), unheard_.begin() + 1, unheard_.end());
  }
  pump_gossip(step);
}

// Call this now and then during a session.
void LocalNode::meet_leader(Step& step) {
  if (step.now >= unheard_until_) {
    for (const Unheard& one : std::exchange(unheard_, {}))
      step.out.add(agent::MarkNode{one.node, false});
  }
  // Gossip asks the managers only while it knows nobody else.
  const wire::ManagerAddress& leader = *link_.leader();
  if (leader.node == membership_.node || gossip_.members().contains(leader.node)) return;
  gossip_.introduce(step.now, {leader.address.ip, options_.gossip_port});
  pump_gossip(step);
}

}  // namespace es::node
