#include "core/node/leader/announcer.h"

namespace es::node {

void Announcer::send_hellos(Step& step) {
  if (step.now < next_hello_) return;
  next_hello_ = kNever;
  const Duration delay = hello_backoff_.next();
  const auto self = replica_.address_of(replica_.raft().id());
  ES_ASSERT(self.has_value());
  for (const auto& [id, node] : replica_.tables().rows<Node>()) {
    if (id == step.self ? hello_sent_to_self_ : liveness_.of(id) == NodeState::kReady) continue;
    step.send(id, node->address, LeaderHello{term_, *self});
    if (id != step.self) next_hello_ = step.now + delay;
  }
  hello_sent_to_self_ = true;
}

void Announcer::reset_hello_backoff(Instant now) {
  hello_backoff_.reset();
  next_hello_ = earlier(next_hello_, now + hello_backoff_.peek());
}

void Announcer::send_state_hash(Step& step) {
  const state::Tables& tables = replica_.tables();
  if (state_hash_sent_index_ == tables.index() || step.now < next_state_hash_) return;
  state_hash_sent_index_ = tables.index();
  next_state_hash_ = step.now + kStateHashInterval;
  const raft::Configuration& config = replica_.raft().config();
  for (const auto* members : {&config.voters, &config.learners}) {
    for (const raft::PeerId peer : *members) {
      const auto manager = replica_.address_of(peer);
      if (manager && manager->node != step.self)
        step.send(*manager, StateHashCheck{term_, tables.index(), tables.state_hash()});
    }
  }
}

Instant Announcer::next_deadline() const {
  return state_hash_sent_index_ == replica_.tables().index()
             ? next_hello_
             : earlier(next_hello_, next_state_hash_);
}

}  // namespace es::node
