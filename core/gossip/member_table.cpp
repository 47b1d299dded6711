#include "core/gossip/member_table.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/hash.h"

namespace es::gossip {

Member* MemberTable::find(NodeId node) {
  const auto it = members_.find(node);
  return it == members_.end() ? nullptr : &it->second;
}

const Member* MemberTable::find(NodeId node) const {
  const auto it = members_.find(node);
  return it == members_.end() ? nullptr : &it->second;
}

Member* MemberTable::insert(MemberRecord record, Instant last_contact) {
  if (members_.size() == kMaxMembers) {
    const auto evicted = std::find_if(members_.begin(), members_.end(), [](const auto& entry) {
      return !entry.second.record.live();
    });
    if (evicted == members_.end()) return nullptr;
    erase(NodeId(evicted->first));
  }
  const NodeId node = record.node;
  ES_ASSERT(!members_.contains(node));
  count(record);
  return &members_.insert_or_assign(node, Member{std::move(record), last_contact, {}, {}, false})
              .first->second;
}

uint64_t digest_of(const MemberRecord& record) {
  Hash64 hash;
  hash.add(record.node.bits.high);
  hash.add(record.node.bits.low);
  hash.add(record.incarnation);
  return hash.value();
}

void MemberTable::count(const MemberRecord& record) {
  if (record.live()) {
    ++live_count_;
    live_digest_ += digest_of(record);
  }
  if (record.state == MemberState::kDead) ++dead_count_;
  if (record.state == MemberState::kSuspect) suspects_.insert(record.node);
}

void MemberTable::uncount(const MemberRecord& record) {
  if (record.live()) {
    --live_count_;
    live_digest_ -= digest_of(record);
  }
  if (record.state == MemberState::kDead) --dead_count_;
  suspects_.erase(record.node);
}

void MemberTable::set_record(Member& member, MemberRecord record) {
  uncount(member.record);
  member.record = std::move(record);
  count(member.record);
}

void MemberTable::erase(NodeId node) {
  const auto it = members_.find(node);
  if (it == members_.end()) return;
  uncount(it->second.record);
  members_.erase(it);
}

namespace {
std::vector<NodeId> draw(std::vector<NodeId> from, size_t count, Prng& prng) {
  count = std::min(count, from.size());
  for (size_t i = 0; i < count; ++i) {  // a partial Fisher-Yates shuffle
    std::swap(from[i], from[i + prng.below(from.size() - i)]);
  }
  from.resize(count);
  return from;
}
}  // namespace

std::vector<NodeId> MemberTable::draw_live(size_t count, Prng& prng) const {
  std::vector<NodeId> live;
  live.reserve(members_.size());
  for (const auto& [node, member] : members_) {
    if (member.record.live()) live.push_back(node);
  }
  return draw(std::move(live), count, prng);
}

std::vector<NodeId> MemberTable::draw_relays(size_t count, NodeId target, Prng& prng) const {
  std::vector<NodeId> live;
  std::vector<NodeId> acked;
  for (const auto& [node, member] : members_) {
    if (!member.record.live() || node == target) continue;
    live.push_back(node);
    if (member.has_acked) acked.push_back(node);
  }
  return draw(std::move(acked.empty() ? live : acked), count, prng);
}

const Member* MemberTable::draw_dead(Prng& prng) const {
  std::vector<const Member*> dead;
  for (const auto& [node, member] : members_) {
    if (member.record.state == MemberState::kDead) dead.push_back(&member);
  }
  return dead.empty() ? nullptr : dead[prng.below(dead.size())];
}

}  // namespace es::gossip
