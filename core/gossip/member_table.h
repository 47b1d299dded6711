#pragma once
// MemberTable: this node's view of all other members. It has at most kMaxMembers entries. Iteration
// is by ID, so the order is the same on every machine.

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/base/id.h"
#include "core/base/prng.h"
#include "core/base/time.h"
#include "core/gossip/message.h"
#include "core/gossip/suspicion.h"

namespace es::gossip {

struct Member {
  MemberRecord record;
  Instant last_contact;  // when this node last probed the member, or got a probe from it
  Instant since;         // when the member entered its current state
  std::optional<Suspicion> suspicion;  // set while record.state is kSuspect
  bool has_acked = false;              // has ever acked a probe by this node
  Instant steady_from{0};              // see Gossip::is_steady()
  SocketAddress acked_from = {};       // source of its last direct ack of a probe; empty: none
  Duration extra_timeout = {};         // see round_trip.cpp; 0 on a link without a long queue
  Instant extra_timeout_at = {};
};

class MemberTable {
 public:
  // Null when there is none.
  Member* find(NodeId node);
  const Member* find(NodeId node) const;

  // Returns the new member, or null when the table is full of live members. A full table drops a
  // dead member first.
  Member* insert(MemberRecord record, Instant last_contact);
  void erase(NodeId node);
  // The only way to change a record, because it also updates the counts below.
  void set_record(Member& member, MemberRecord record);

  // Members that are alive or suspected, without this node.
  size_t live_count() const { return live_count_; }
  size_t dead_count() const { return dead_count_; }
  const std::set<NodeId>& suspects() const { return suspects_; }
  // A hash of the live members and their incarnations, in any order. Suspicions and dead members do
  // not change it.
  uint64_t live_digest() const { return live_digest_; }

  // At most `count` distinct live members, chosen at random.
  std::vector<NodeId> draw_live(size_t count, Prng& prng) const;
  // At most `count` distinct live members other than `target`, chosen at random. Prefers members
  // that have ever acked a probe by this node: a silent relay degrades the local health
  // (Lifeguard §IV-A), so a relay must really exist.
  std::vector<NodeId> draw_relays(size_t count, NodeId target, Prng& prng) const;
  // A dead member chosen at random; null if there is none.
  const Member* draw_dead(Prng& prng) const;

  std::map<NodeId, Member>& all() { return members_; }
  const std::map<NodeId, Member>& all() const { return members_; }

 private:
  void count(const MemberRecord& record);
  void uncount(const MemberRecord& record);

  std::map<NodeId, Member> members_;
  size_t live_count_ = 0;
  size_t dead_count_ = 0;
  uint64_t live_digest_ = 0;
  std::set<NodeId> suspects_;
};

// One member's part of live_digest().
uint64_t digest_of(const MemberRecord& record);

}  // namespace es::gossip
