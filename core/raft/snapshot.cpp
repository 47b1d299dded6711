// Snapshots and log compaction: taking a snapshot, and sending one to a peer that needs entries the
// log no longer has. Raft §7.

#include <algorithm>

#include "core/raft/raft.h"

namespace es::raft {
namespace {

// After this many election timeouts without a reply, the leader aborts a transfer, to free the
// memory of the snapshot. Must be long enough to outlast a short outage, because a later transfer
// may have to start from the beginning.
constexpr int64_t kTransferTimeoutElections = 20;

}  // namespace

Status Raft::compact(Index index, std::string data, size_t trailing_entries) {
  if (failed_) return Error{Errc::kIo, "raft: this node's disk failed"};
  if (index <= log_.base_index()) return invalid("raft: the index is already compacted");
  if (index <= snapshot_->meta.index) return {};
  if (index > applied_) return invalid("raft: only applied entries can be compacted");
  if (configs_.at(index).voters.empty()) {
    return precondition(
        "raft: this node joined recently and does not know the configuration at entry " +
        std::to_string(index));
  }
  const Configuration& config = configs_.at(index);
  snapshot_ = std::make_shared<const Snapshot>(
      Snapshot{{index, *log_.term(index), config}, std::move(data)});
  snapshot_unsaved_ = true;
  log_.compact(index, first_to_keep(index, trailing_entries) - 1);
  configs_.compact(index);
  return {};
}

// The first entry that stays in memory although a snapshot covers it.
Index Raft::first_to_keep(Index index, size_t trailing_entries) const {
  Index wanted = index - std::min<Index>(index, trailing_entries) + 1;
  if (const Leading* lead = leading()) {
    for (const auto& [id, peer] : lead->peers) {
      if (peer.transfer.snapshot()) wanted = std::min(wanted, peer.transfer.index() + 1);
    }
  }
  wanted = std::max(wanted, log_.base_index() + 1);
  const size_t max_entries = std::min(options_.max_trailing_entries, options_.max_log_entries / 2);
  const size_t max_bytes = std::min(options_.max_trailing_bytes, options_.max_log_bytes / 2);
  Index first = index + 1;
  size_t bytes = 0;
  while (first > wanted && index - first + 1 < max_entries) {
    bytes += size_bytes(log_.at(first - 1));
    if (bytes > max_bytes) break;
    --first;
  }
  return first;
}

// Selects the snapshot that the peer already has a part of, if the leader still has it, or else the
// newest. If too many different snapshots are in transfer, it selects one of these, unless the peer
// already has them all: it would get the same one again and again until slow transfers end. Returns
// null if the newest snapshot is too large for every member.
std::shared_ptr<const Snapshot> Raft::snapshot_for(const Progress& peer) const {
  std::map<Index, std::shared_ptr<const Snapshot>> in_transfer;
  for (const auto& [id, other] : leading()->peers) {
    if (other.transfer.snapshot()) in_transfer[other.transfer.index()] = other.transfer.snapshot();
  }
  const bool has_all = !in_transfer.empty() && in_transfer.rbegin()->first <= peer.match;
  const bool one_more = (in_transfer.size() < options_.max_snapshots_in_transfer || has_all) &&
                        snapshot_->data.size() <= options_.max_snapshot_bytes;
  if (one_more) in_transfer[snapshot_->meta.index] = snapshot_;
  if (in_transfer.empty()) return nullptr;
  const auto part = in_transfer.find(peer.partial_index);
  return part != in_transfer.end() ? part->second : in_transfer.rbegin()->second;
}

bool Raft::start_snapshot(PeerId to, Progress& peer) {
  if (!peer.recent_active) return false;  // the peer is down: wait for a heartbeat reply
  std::shared_ptr<const Snapshot> snapshot = snapshot_for(peer);
  if (!snapshot) return false;  // wait until the state is smaller
  peer.become_snapshot(std::move(snapshot), options_.snapshot_chunk_bytes);
  send_chunk(to, peer);
  return true;
}

// Sends one chunk at a time: 256 KiB use a board's link well, and limit the loss.
void Raft::send_chunk(PeerId to, Progress& peer) {
  const SnapshotTransfer::Chunk next = peer.transfer.next_chunk(now_ticks_);
  const Snapshot& snapshot = *peer.transfer.snapshot();
  std::string data = snapshot.data.substr(next.offset_bytes, next.count_bytes);
  send(to, SnapshotChunk{snapshot.meta, next.offset_bytes, std::move(data), next.done});
}

void Raft::on(const Message& message, const SnapshotReply& reply) {
  Progress* const replying = mark_peer_active(message.from);
  if (replying == nullptr) return;
  Progress& peer = *replying;
  if (peer.state != ProgressState::kSnapshot || reply.index != peer.transfer.index()) return;
  if (reply.next_offset_bytes > peer.transfer.size_bytes()) return ignore();
  // A lower offset may come from a duplicate or late reply. If the leader sent a chunk for each of
  // them, two streams of chunks would run in parallel for ever. So only a timeout repeats a chunk.
  if (peer.transfer.acknowledge(reply.next_offset_bytes, now_ticks_))
    send_chunk(message.from, peer);
}

// A heartbeat reply reports how much the peer has. If it was sent before the current chunk arrived,
// it reports too little. So the leader repeats a chunk only after the measured timeout.
void Raft::resume_snapshot(PeerId to, Progress& peer, const HeartbeatReply& reply) {
  SnapshotTransfer& transfer = peer.transfer;
  const bool in_transfer = reply.snapshot_index == transfer.index();
  if (!in_transfer && reply.last_index >= transfer.index()) {
    if (now_ticks_ == transfer.sent_tick()) return;
    // The peer has the snapshot. Its acknowledgement was lost or still waits for the disk.
    peer.become_probe();
    send_append(to, peer, true);
    return;
  }
  const uint64_t arrived = in_transfer ? reply.snapshot_offset_bytes : 0;
  if (arrived > transfer.size_bytes()) return ignore();
  if (!transfer.acknowledge(arrived, now_ticks_)) {
    if (!transfer.is_overdue(now_ticks_)) return;
    transfer.resume(arrived);
  }
  send_chunk(to, peer);
}

void Raft::abort_stalled_transfers() {
  const int64_t silent_since = now_ticks_ - kTransferTimeoutElections * options_.election_ticks;
  for (auto& [id, peer] : leading()->peers) {
    if (peer.state == ProgressState::kSnapshot && peer.last_reply_tick < silent_since) {
      peer.become_probe();
    }
  }
}

void Raft::on(const Message& message, const SnapshotChunk& chunk) {
  if (!accept_leader(message)) return;
  if (contradicts_committed(chunk.meta.index, chunk.meta.term)) return;
  if (chunk.meta.index <= commit_) {
    return send(message.from, AppendReply{.index = commit_}, After::kLog);
  }
  receive_chunk(message, chunk);
}

// All chunks from one leader with the same meta belong to the same bytes, so repeated chunks do not
// discard the received part. A chunk of another snapshot either starts that snapshot or is late.
void Raft::receive_chunk(const Message& message, const SnapshotChunk& chunk) {
  const bool same = incoming_ && incoming_->meta == chunk.meta;
  if (!same && chunk.offset_bytes != 0) {
    return send(message.from, SnapshotReply{chunk.meta.index, 0});
  }
  if (!same) {
    incoming_ = Snapshot{chunk.meta, {}};
  }
  std::string& data = incoming_->data;
  if (chunk.offset_bytes == data.size()) {
    if (data.size() + chunk.data.size() > options_.max_snapshot_bytes) {
      incoming_.reset();
      return ignore();
    }
    data += chunk.data;
    if (chunk.done) {
      Snapshot complete = *std::exchange(incoming_, std::nullopt);
      return install(message.from, std::move(complete));
    }
  }
  send(message.from, SnapshotReply{chunk.meta.index, data.size()});
}

void Raft::install(PeerId from, Snapshot snapshot) {
  const SnapshotMeta meta = snapshot.meta;
  if (log_.matches(meta.index, meta.term)) {
    // Figure 13, step 6: the log has these entries, only the commit was missing.
    commit_to(meta.index);
  } else {
    log_.reset(meta.index, meta.term);
    configs_ = ConfigHistory(meta);
    commit_ = meta.index;
    applied_ = meta.index;
    restore_ = snapshot;
    snapshot_ = std::make_shared<const Snapshot>(std::move(snapshot));
    snapshot_unsaved_ = true;
  }
  maybe_finish_healing(commit_);
  send(from, AppendReply{.index = commit_}, After::kLog);
}

}  // namespace es::raft
