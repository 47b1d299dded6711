// Leadership transfer. Thesis §3.10: stop taking writes, bring the target up to date, let it
// campaign at once.

#include "core/raft/raft.h"

namespace es::raft {

Status Raft::transfer(PeerId to) {
  if (leading() != nullptr && leading()->transferee == to) return {};
  if (leading() != nullptr) leading()->transferee = kNoPeer;  // replace an earlier transfer
  ES_CHECK(check_leading());
  if (to == options_.id) return precondition("raft: this node is already the leader");
  if (!is_voter(config(), to))
    return precondition("raft: peer " + std::to_string(to) + " is not a voter and cannot lead");
  unquiesce();
  leading()->transferee = to;
  election_elapsed_ = 0;  // tick_leader() gives up after one election timeout
  Progress& peer = leading()->peers.at(to);
  if (peer.match == log_.last_index())
    send(to, TimeoutNow{});
  else
    send_append(to, peer, true);
  return {};
}

void Raft::maybe_send_timeout_now(PeerId from) {
  const Leading* lead = leading();
  if (lead == nullptr || lead->transferee != from) return;
  if (lead->peers.at(from).match == log_.last_index()) send(from, TimeoutNow{});
}

// The leader asks this node to take over. A pre-vote is not necessary. The request for votes sets
// Vote::transfer, so voters accept it although they have a leader.
void Raft::on(const Message&, const TimeoutNow&) {
  if (leading() == nullptr && may_campaign()) start_campaign(true);
}

}  // namespace es::raft
