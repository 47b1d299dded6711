// Linearizable reads without a log entry. ReadIndex, thesis §6.4: record the commit index, confirm
// the leadership with a round of heartbeats, and serve the read once that index is applied.
// Followers ask the leader for the index (thesis §6.4, last paragraph).

#include <algorithm>

#include "core/raft/raft.h"

namespace es::raft {

Status Raft::read(uint64_t context) {
  if (failed_) return Error{Errc::kIo, "raft: this node's disk failed"};
  unquiesce();
  if (leading() != nullptr) return start_leader_read(options_.id, context);
  if (leader() == kNoPeer) return unavailable("raft: no leader is known");
  if (forwarded_reads_.size() >= options_.max_pending_reads) return too_many_reads();
  forwarded_reads_.push_back({context, now_ticks_});
  send(leader(), ReadIndex{context});
  return {};
}

Status Raft::start_leader_read(PeerId from, uint64_t context) {
  Leading* lead = leading();
  if (lead->reads.size() + lead->early_reads.size() >= options_.max_pending_reads)
    return too_many_reads();
  // Thesis §6.4, step 1: until an entry of its term is committed, a new leader does not know how
  // far its predecessors committed.
  if (log_.term(commit_) != hard_.term) {
    lead->early_reads.push_back({from, context});
    return {};
  }
  lead->reads.push_back({from, context, ++lead->read_round, commit_});
  broadcast_heartbeat();
  confirm_reads();  // a single voter is a quorum
  return {};
}

Error Raft::too_many_reads() const {
  return over_limit("raft: " + std::to_string(options_.max_pending_reads) +
                    " reads are already pending");
}

void Raft::on(const Message& message, const ReadIndex& read_index) {
  const bool taken =
      leading() != nullptr && start_leader_read(message.from, read_index.context).ok();
  if (!taken) send(message.from, ReadIndexReply{.context = read_index.context, .reject = true});
}

void Raft::on(const Message&, const ReadIndexReply& reply) {
  const auto asked =
      std::find_if(forwarded_reads_.begin(), forwarded_reads_.end(),
                   [&](const ForwardedRead& read) { return read.context == reply.context; });
  if (asked == forwarded_reads_.end()) return;
  forwarded_reads_.erase(asked);
  read_results_.push_back({reply.context, !reply.reject, reply.index});
}

void Raft::complete_read(PeerId from, uint64_t context, Index index) {
  if (from == options_.id)
    read_results_.push_back({context, true, index});
  else
    send(from, ReadIndexReply{.context = context, .index = index});
}

void Raft::release_early_reads() {
  Leading* lead = leading();
  if (lead->early_reads.empty()) return;
  ++lead->read_round;
  for (const auto& [from, context] : std::exchange(lead->early_reads, {})) {
    lead->reads.push_back({from, context, lead->read_round, commit_});
  }
  broadcast_heartbeat();
  confirm_reads();
}

void Raft::confirm_reads() {
  Leading* lead = leading();
  std::vector<uint64_t> rounds;
  for (const PeerId voter : config().voters) {
    const auto peer = lead->peers.find(voter);
    rounds.push_back(peer == lead->peers.end() ? lead->read_round : peer->second.read_round);
  }
  const uint64_t confirmed = reached_by_majority(std::move(rounds));
  const auto is_confirmed = [&](const WaitingRead& read) { return read.round <= confirmed; };
  while (!lead->reads.empty() && is_confirmed(lead->reads.front())) {
    const WaitingRead read = lead->reads.front();
    lead->reads.pop_front();
    complete_read(read.from, read.context, read.index);
  }
}

// This node no longer leads. Followers that asked notice this themselves.
void Raft::abandon_reads() {
  const auto refuse = [&](PeerId from, uint64_t context) {
    if (from == options_.id) read_results_.push_back({context, false, 0});
  };
  for (const WaitingRead& read : leading()->reads) refuse(read.from, read.context);
  for (const auto& [from, context] : leading()->early_reads) refuse(from, context);
}

// Fails the reads whose request or reply was lost, or whose leader is gone.
void Raft::abandon_forwarded_reads(int64_t asked_before) {
  std::erase_if(forwarded_reads_, [&](const ForwardedRead& read) {
    if (read.asked_tick >= asked_before) return false;
    read_results_.push_back({read.context, false, 0});
    return true;
  });
}

}  // namespace es::raft
