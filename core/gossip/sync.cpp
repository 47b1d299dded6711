// Anti-entropy: exchanges whole tables when they differ, contacts dead members, and joins a
// cluster.

#include "core/gossip/gossip.h"
#include "core/wire/codec.h"

namespace es::gossip {

void Gossip::send_table(const SocketAddress& to, bool reply_wanted, uint64_t sequence) {
  TableSync sync{options_.cluster, self_.node, reply_wanted, {self_}, start_, 0, sequence};
  if (start_ != 0) sync.number = sync_guard_.next_number();
  for (const auto& [node, member] : table_.all()) {
    if (sync.members.size() == kMaxMembers) break;
    sync.members.push_back(member.record);
  }
  ++counters_.syncs;
  output_.syncs.push_back({to, wire::encode(sync)});
}

void Gossip::request_table(const SocketAddress& address) {
  table_requests_.push_back({draw_sequence(), address});
  if (table_requests_.size() > kMaxTableRequests) table_requests_.pop_front();
  send_table(address, true, table_requests_.back().sequence);
}

// Whether this is the table that this node asked the sender for. Like the ack of a probe, it cannot
// be a replay.
bool Gossip::take_table_request(const TableSync& sync) {
  const Member* member = table_.find(sync.from);
  if (sync.reply_wanted || member == nullptr) return false;
  return std::erase_if(table_requests_, [&](const TableRequest& request) {
           return request.sequence == sync.sequence && request.address == member->record.address;
         }) > 0;
}

// Replies to a refused request for a table. It may be a replay, or a genuine request that looks old
// because of a forged one. The reply corrects the guard of the sender. Otherwise, two nodes could
// refuse each other's requests for ever after forged messages in both names.
void Gossip::reply_to_rejected_sync(Instant now, const TableSync& sync) {
  const Member* member = table_.find(sync.from);
  if (!sync.reply_wanted || member == nullptr || !member->record.live() ||
      now < next_rejected_sync_reply_)
    return;
  next_rejected_sync_reply_ = now + options_.timing.sync_interval;
  send_table(member->record.address, false, sync.sequence);
}

void Gossip::receive_sync(Instant now, std::string_view bytes) {
  advance_clock(now);
  Result<TableSync> decoded = decode_sync(bytes);
  if (!decoded) {
    ++counters_.malformed;
    return;
  }
  if (decoded->cluster != options_.cluster) {
    ++counters_.foreign;
    return;
  }
  if (is_forgotten(decoded->from)) {
    ++counters_.forgotten;
    return;
  }
  if (!active() || decoded->from == self_.node) return;
  if (take_table_request(*decoded)) {
    sync_guard_.resynchronize(now_, decoded->from, decoded->start, decoded->number);
  } else if (!sync_guard_.accept(now_, decoded->from, decoded->start, decoded->number)) {
    ++counters_.replayed;
    reply_to_rejected_sync(now_, *decoded);
    return;
  }
  // A table does not name the reporters.
  for (const MemberRecord& record : decoded->members) apply_rumour(now_, {record, NodeId{}});
  const Member* member = table_.find(decoded->from);
  if (decoded->reply_wanted && member != nullptr)
    send_table(member->record.address, false, decoded->sequence);
}

// While rumours are still spreading, they will remove the difference. If it stays, rumours were
// missed.
void Gossip::compare_digest(Instant now, const SocketAddress& from, uint64_t theirs) {
  if (theirs == 0 || theirs == digest() || !queue_.empty() || now < next_sync_) return;
  next_sync_ = now + options_.timing.sync_interval;
  request_table(from);
}

// Members do not probe dead members, so the two halves of a cluster would never find each other
// again without this.
void Gossip::reconnect(Instant now) {
  next_reconnect_ = now + options_.timing.reconnect_interval;
  if (const Member* dead = table_.draw_dead(prng_)) {
    const MemberRecord& record = dead->record;
    send(record.address, record.node,
         Ping{register_challenge(now, record.node, record.address), record.node, digest()},
         {{record, self_.node}});
  }
  if (table_.live_count() > 0) return;
  for (const SocketAddress& seed : seeds_) send_join(seed);
}

void Gossip::send_join(const SocketAddress& seed) {
  send(seed, NodeId{}, Join{}, {{self_, NodeId{}}});
}

}  // namespace es::gossip
