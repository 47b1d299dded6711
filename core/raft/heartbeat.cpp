// Heartbeats: AppendEntries without entries or a log check. Raft §5.2. The replies show which
// messages were lost.

#include <algorithm>

#include "core/raft/raft.h"
#include "core/raft/round_trip.h"

namespace es::raft {

void Raft::broadcast_heartbeat() {
  for (auto& [peer, progress] : leading()->peers) send_heartbeat(peer, progress);
}

// Sends the commit index, and the last entry that the peer acknowledged as a proof that the logs
// agree up to there: if one entry has the same index and term in both logs, all entries before it
// are equal (Raft §5.3).
void Raft::send_heartbeat(PeerId to, Progress& peer) {
  Heartbeat heartbeat{.context = leading()->read_round, .quiesce = leading()->quiescent};
  if (const std::optional<Term> term = log_.term(peer.match)) {
    heartbeat.commit = std::min(commit_, peer.match);
    heartbeat.acknowledged_index = peer.match;
    heartbeat.acknowledged_term = *term;
  }
  peer.sent_commit = std::max(peer.sent_commit, heartbeat.commit);
  send(to, heartbeat);
}

void Raft::on(const Message& message, const Heartbeat& heartbeat) {
  if (!accept_leader(message)) return;
  if (contradicts_committed(heartbeat.acknowledged_index, heartbeat.acknowledged_term)) return;
  const bool lacks = lacks_acknowledged(heartbeat);
  if (lacks)
    start_healing(message.from, heartbeat.acknowledged_index);
  else
    commit_to(std::min(heartbeat.commit, log_.last_index()));
  if (accept_quiescence(heartbeat)) return;
  HeartbeatReply reply{.context = heartbeat.context,
                       .last_index = log_.last_index(),
                       .healing = is_healing(),
                       .lost_index = lacks ? heartbeat.acknowledged_index : 0,
                       .may_quiesce = !heartbeat.quiesce && may_quiesce()};
  if (incoming_) {
    reply.snapshot_index = incoming_->meta.index;
    reply.snapshot_offset_bytes = incoming_->data.size();
  }
  send(message.from, reply);
}

bool Raft::lacks_acknowledged(const Heartbeat& heartbeat) const {
  const Index index = heartbeat.acknowledged_index;
  return index > commit_ && !log_.matches(index, heartbeat.acknowledged_term);
}

// Entries that a node acknowledged to the leader of a term stay in its log for that term: the
// leader does not take them back, and no other node sends entries. So if one is missing, the disk
// lost it. As after corruption, this node must not vote or lead until it has healed. It cannot find
// out which entries it acknowledged to earlier leaders.
void Raft::start_healing(PeerId leader, Index acknowledged) {
  if (hard_.lost_index >= acknowledged) return;
  hard_.lost_index = acknowledged;
  hard_.lost_term = std::max(hard_.lost_term, hard_.term);
  hard_.vote_kept = false;
  // The disk may have lost this term's vote, too. Vote for the leader of the term, so that no other
  // node can win it.
  if (hard_.vote == kNoPeer) hard_.vote = leader;
  hard_state_changed();
  lost_.push_back({options_.id, acknowledged, log_.last_index()});
}

void Raft::on(const Message& message, const HeartbeatReply& reply) {
  Progress* const replying = mark_peer_active(message.from);
  if (replying == nullptr) return;
  Progress& peer = *replying;
  // A large probe may still be in flight on a slow link. Instead of repeating it, send an empty
  // append: appends stay in order, so the reply shows whether the probe arrived.
  const bool may_be_in_flight = peer.probe_sent && peer.probe_bytes > RoundTrip::kSmallChunkBytes;
  if (!may_be_in_flight) peer.probe_sent = false;
  peer.may_quiesce = reply.may_quiesce;
  peer.partial_index = reply.snapshot_index;
  peer.partial_bytes = reply.snapshot_offset_bytes;
  const bool lost = reply.last_index < peer.match || reply.lost_index != 0;
  if (reply.healing && peer.match > 0 && lost) {
    forget_acknowledged(message.from, peer, reply.last_index);
  }

  // The reply reveals lost appends, probes and chunks. With a full window, send an empty append: if
  // entries were lost, the peer rejects it and the leader probes again.
  if (peer.state == ProgressState::kSnapshot) {
    resume_snapshot(message.from, peer, reply);
  } else if (may_be_in_flight) {
    send_empty_append(message.from, peer);
  } else if (peer.match < log_.last_index() || peer.state == ProgressState::kProbe) {
    send_append(message.from, peer, true);
  }
  if (reply.context > leading()->read_round) return ignore();
  peer.read_round = std::max(peer.read_round, reply.context);
  confirm_reads();
}

}  // namespace es::raft
