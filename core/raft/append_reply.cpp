// The reply to AppendEntries, on the leader's side. Raft §5.3.

#include "core/raft/raft.h"

namespace es::raft {

void Raft::on(const Message& message, const AppendReply& reply) {
  Progress* const replying = mark_peer_active(message.from);
  if (replying == nullptr) return;
  Progress& peer = *replying;
  if (reply.reject) return append_rejected(message.from, peer, reply);
  if (reply.index > log_.last_index()) return ignore();

  const bool acks_probe = peer.state == ProgressState::kProbe && peer.match == reply.index;
  if (!peer.acknowledged(reply.index) && !acks_probe) return;
  if (peer.state == ProgressState::kReplicate) {
    peer.inflight.acknowledge(reply.index);
  } else if (peer.state == ProgressState::kProbe || peer.match >= log_.base_index()) {
    peer.become_replicate();
  } else {
    peer.transfer.restart_timer(now_ticks_);
  }
  advance_commit();
  send_all(message.from);
  maybe_send_timeout_now(message.from);
}

// Raft §5.3: the leader goes back until the logs agree. The hint skips a whole term: entries of a
// later term than the follower has there cannot be in its log.
void Raft::append_rejected(PeerId from, Progress& peer, const AppendReply& reply) {
  const Index agree = log_.find_conflict_by_term(reply.hint_index, reply.hint_term);
  if (peer.match > 0 && reply.index <= peer.match) {
    if (reply.healing) {
      forget_acknowledged(from, peer, agree);
      send_append(from, peer, true);
    } else if (peer.asked_tick != now_ticks_) {
      // Either the rejection is old, or the peer lost entries that it acknowledged. A heartbeat
      // names the last acknowledged entry, and the peer checks it. Once per tick, as there may be
      // many old rejections.
      peer.asked_tick = now_ticks_;
      send_heartbeat(from, peer);
    }
    return;
  }
  if (peer.rejected(reply.index, agree)) send_append(from, peer, true);
}

// The peer reported lost entries, so its acknowledgements no longer count.
void Raft::forget_acknowledged(PeerId from, Progress& peer, Index last) {
  if (peer.match > peer.reported_lost) {
    peer.reported_lost = peer.match;
    lost_.push_back({from, peer.match, last});
  }
  peer.forget(last);
}

}  // namespace es::raft
