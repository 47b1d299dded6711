#include "core/raft/validation.h"

#include "core/raft/config.h"

namespace es::raft {
namespace {

bool is_in_range(Index index) { return index <= kMaxIndex; }

// Whether a log whose newest term is at most `newest` can have this position.
bool is_in_range(Index index, Term term, Term newest) {
  return is_in_range(index) && term <= newest;
}

bool is_valid_body(const Message& message, const Append& append) {
  Index index = append.prev_index;
  Term term = append.prev_term;
  if (message.term == 0 || !is_in_range(index, term, message.term)) return false;
  for (const Entry& entry : append.entries) {
    if (entry.index != ++index || entry.term == 0 || entry.term < term) return false;
    if (entry.type > EntryType::kConfig) return false;
    if (entry.type == EntryType::kConfig && !decode_configuration(entry.data).ok()) return false;
    term = entry.term;
  }
  return is_in_range(index, term, message.term);
}

bool is_valid_body(const Message&, const AppendReply& reply) {
  return is_in_range(reply.index) && is_in_range(reply.hint_index, reply.hint_term, kMaxTerm);
}

bool is_valid_body(const Message& message, const Vote& vote) {
  return message.term != 0 && is_in_range(vote.last_index, vote.last_term, message.term);
}

bool is_valid_body(const Message& message, const PreVote& vote) {
  return message.term != 0 && is_in_range(vote.last_index, vote.last_term, message.term);
}

bool is_valid_body(const Message& message, const Heartbeat& heartbeat) {
  return message.term != 0 &&
         is_in_range(heartbeat.acknowledged_index, heartbeat.acknowledged_term, message.term);
}

bool is_valid_body(const Message&, const HeartbeatReply& reply) {
  return is_in_range(reply.last_index) && is_in_range(reply.snapshot_index) &&
         is_in_range(reply.lost_index);
}

bool is_valid_body(const Message& message, const SnapshotChunk& chunk) {
  const SnapshotMeta& meta = chunk.meta;
  if (meta.index == 0 || meta.term == 0 || !is_in_range(meta.index, meta.term, message.term))
    return false;
  return !meta.config.voters.empty() && is_valid(meta.config);
}

bool is_valid_body(const Message&, const SnapshotReply& reply) { return is_in_range(reply.index); }

bool is_valid_body(const Message&, const ReadIndexReply& reply) { return is_in_range(reply.index); }

// The other bodies need no checks.
template <class T>
bool is_valid_body(const Message&, const T&) {
  return true;
}

}  // namespace

bool is_valid(const Message& message) {
  if (message.term > kMaxTerm) return false;
  return std::visit([&](const auto& body) { return is_valid_body(message, body); }, message.body);
}

}  // namespace es::raft
