#pragma once
// Gossip: finds out which nodes are alive. It implements SWIM (Das, Gupta, Motivala, DSN 2002) with
// Lifeguard (Dadgar, Phillips, Currey, 2018) as a pure state machine: calls bring in time and
// bytes, and take_output() returns datagrams, table exchanges and membership events. It has no
// socket and no clock, and runs on one thread.
//
// Differences from the papers:
// - The next member to probe is the one whose last contact is oldest, not the next one of a
//   shuffled list. A probe informs both ends, so pairs of members share their probes. With the same
//   traffic, the 99.9th percentile of the time until a dead member of 7 is first probed falls from
//   4.4 to 2.5 probe intervals. If even that contact is recent, the probe waits.
// - A rumour of a death counts only if this node already suspects the member; otherwise, it is
//   treated as a suspicion. Stale records from the other side of a healed partition must not move
//   tasks.
// - Nodes exchange whole tables when their digests differ, not on a timer. A cluster in which
//   nothing happens sends only probes.
// - Rumours about a member are accepted only within limits. Beyond these limits, or if the member
//   still sends messages, it gets a challenge: a ping with a random sequence number, whose ack
//   overrides the rumour. So no one can remove a member that replies.
// - Challenges also protect message numbers. A forged message in a member's name can cost a
//   datagram, but has no effect after the member's next ack.
// - A late ack shows congestion. It lowers the local health, and rumours are paced: see RumourPacer.
// - A member whose acks are late gets longer timeouts: see round_trip.cpp.
// - A node that was paused (by a stalled SD card, or as a virtual machine) notices this because its
//   own call comes late. It then moves its deadlines instead of declaring other nodes dead.

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/id.h"
#include "core/base/prng.h"
#include "core/base/time.h"
#include "core/gossip/forgotten_nodes.h"
#include "core/gossip/local_health.h"
#include "core/gossip/member_table.h"
#include "core/gossip/message.h"
#include "core/gossip/options.h"
#include "core/gossip/replay_guard.h"
#include "core/gossip/rumour_pacer.h"
#include "core/gossip/rumour_queue.h"

namespace es::gossip {

// Addresses that a joiner contacts. Limits the datagrams of each attempt; one live seed is enough.
constexpr size_t kMaxSeeds = 8;
// Probes and challenges in progress. A probe lasts at most about one probe_interval, so there are
// usually one or two, and challenges may take half.
constexpr size_t kMaxProbes = 8;
// Indirect probes in progress for other nodes. Each lasts at most relay_timeout, so only a burst of
// requests reaches this; further ones are dropped.
constexpr size_t kMaxRelays = 64;
// Table requests that wait for a reply. They do not expire; above this, the oldest is dropped.
constexpr size_t kMaxTableRequests = 8;
// Datagrams that wait for take_output(); further ones are dropped. Bounds their memory to about 5
// MB, and is far above what one call produces.
constexpr size_t kMaxDatagramsOut = 4'096;

// Probes whose direct ack is late, and may still come. Covers Timing::max_round_trip.
constexpr size_t kMaxOverdueProbes = 32;

struct Datagram {
  SocketAddress to;
  std::string bytes;  // at most kMaxDatagramBytes, not encrypted yet
};

// A table to send to the gossip port of `to` over a reliable channel, for its receive_sync().
// Delivery may fail silently.
struct SyncTo {
  SocketAddress to;
  std::string bytes;  // at most kMaxSyncBytes
};

struct Output {
  std::vector<Datagram> datagrams;
  std::vector<SyncTo> syncs;
  // Each accepted change of another member's state, incarnation or address, in order.
  std::vector<MemberRecord> events;
  std::vector<NodeId> extra_timeouts;  // the members whose Member::extra_timeout has changed
  std::vector<NodeId> missed_acks;     // the members that have not answered a direct probe in time
};

struct Counters {
  uint64_t probes = 0;
  uint64_t probes_failed = 0;
  uint64_t stalls = 0;       // times this node was paused
  uint64_t syncs = 0;        // tables sent
  uint64_t foreign = 0;      // dropped: from another cluster
  uint64_t malformed = 0;    // dropped: invalid
  uint64_t misdirected = 0;  // dropped: for another node, or from this node
  uint64_t forgotten = 0;    // dropped: from a node removed from the cluster
  uint64_t overflow = 0;     // dropped: a limit was reached
  uint64_t replayed = 0;     // dropped: received before
};

class Gossip {
 public:
  // Pre: self, cluster and address are set.
  Gossip(Options options, Instant now);

  // Every call that takes `now` may produce output. `now` must never go back. Call tick() no later
  // than next_deadline(); a call later than that by stall_tolerance counts as this node's own
  // stall. kNever: nothing to do until the next call.
  void tick(Instant now);
  void receive(Instant now, const SocketAddress& from, std::string_view datagram);
  void receive_sync(Instant now, std::string_view bytes);
  Instant next_deadline() const;
  Output take_output();

  // Sends one Join to `to`, without retries, to exchange member tables with it.
  void request_members(Instant now, const SocketAddress& to);
  // Sends a Join to `seeds` (the first kMaxSeeds), now and every reconnect_interval until another
  // member is alive. Undoes leave().
  void join(Instant now, std::vector<SocketAddress> seeds);
  // Sets the addresses to send a Join to while no other member is alive.
  void set_seeds(Instant now, std::vector<SocketAddress> seeds);
  // Announces that this node leaves. Call tick() until next_deadline() is kNever.
  void leave(Instant now);

  // `node` was removed from the cluster. Ignores all messages from it and about it. Creates no
  // event.
  void forget(NodeId node);
  // Undoes forget(), for example after the manager that removed it restarted with an older copy of
  // its disk.
  void remember(NodeId node);

  // This node has a new address, for example after a new DHCP lease.
  void set_address(Instant now, SocketAddress address);

  // Probes `node` every watch_interval, however many members there are. Replaces the node of the
  // last call; empty: none.
  void watch(Instant now, NodeId node);
  // Whether `node` is alive, and has missed no probe of this node lately. This ends at the first
  // late ack, long before a suspicion.
  bool is_steady(NodeId node) const;

  // Raises this node's start counter to `start`, if that is higher. A clone of this node has
  // counted that far, and its messages must not make this node's messages look old.
  void raise_start(Instant now, uint64_t start);
  uint64_t start() const { return start_; }

  const MemberRecord& self() const { return self_; }
  // All other known members, including dead ones but not forgotten ones.
  const std::map<NodeId, Member>& members() const { return table_.all(); }
  // The number of members that are alive or suspected, including this node.
  size_t live_members() const { return table_.live_count() + 1; }
  uint32_t health_score() const { return health_.score(); }
  const Counters& counters() const { return counters_; }

 private:
  // A probe by this node for itself.
  struct Probe {
    uint64_t sequence = 0;
    NodeId target;
    Instant deadline;
    bool indirect = false;      // the ping-reqs were sent
    bool is_challenge = false;  // a missing ack causes no suspicion
    SocketAddress address;      // of a challenge
    uint32_t nacks_due = 0;     // ping-reqs sent
    uint32_t nacks = 0;
    Instant sent_at = {};
  };
  // A probe on behalf of another node.
  struct Relay {
    uint64_t sequence = 0;
    uint64_t requester_sequence = 0;
    NodeId target;
    SocketAddress requester;
    Instant deadline;
    bool is_at_known_address = false;  // otherwise, a missing ack is not the target's fault
  };
  // A table that this node asked for.
  struct TableRequest {
    uint64_t sequence = 0;
    SocketAddress address;
  };

  // probe.cpp
  void start_probe(Instant now);
  void probe_watched(Instant now);
  void send_probe(Instant now, Member& member);
  bool is_being_probed(NodeId node) const;
  void record_contact(Instant now, Member& member);
  void record_missed_ack(Instant now, NodeId node);
  Instant probe_due() const;
  Member* next_to_probe();
  uint64_t draw_sequence();
  uint64_t register_challenge(Instant now, NodeId node, const SocketAddress& address);
  bool challenge(Instant now, NodeId node, const SocketAddress& address);
  void apply_acked_incarnation(Instant now, const Probe& probe, uint64_t incarnation);
  void run_probe_timeouts(Instant now);
  void send_indirect_probes(Instant now, Probe& probe);
  void probe_failed(Instant now, const Probe& probe);
  void run_relay_timeouts(Instant now);
  Instant draw_next_probe(Instant now);
  Instant draw_initial_contact(Instant now);

  // round_trip.cpp
  void record_overdue(const Probe& probe);
  void measure_round_trip(Instant now, NodeId sender, uint64_t sequence);
  static Instant suspicion_deadline(const Member& member) {
    return member.suspicion->deadline() + member.extra_timeout;
  }

  // receive.cpp
  void handle(Instant now, const SocketAddress& from, NodeId sender, const Ping& ping);
  void handle(Instant now, const SocketAddress& from, NodeId sender, const PingRequest& request);
  void handle(Instant now, const SocketAddress& from, NodeId sender, const Ack& ack);
  void handle(Instant now, const SocketAddress& from, NodeId sender, const Nack& nack);
  void handle(Instant now, const SocketAddress& from, NodeId sender, const Join& join);
  void handle(Instant now, const SocketAddress& from, NodeId sender, const Spread& spread);
  bool is_awaited_ack(const Packet& packet) const;
  void challenge_sender(Instant now, const SocketAddress& from, const Packet& packet);
  void acknowledge(const SocketAddress& to, NodeId sender, const Ping& ping);
  void correct_sender(Instant now, const SocketAddress& from, const Packet& packet);

  // rumours.cpp
  void apply_rumour(Instant now, Rumour rumour);
  bool is_plausible(const MemberRecord& record, const Member* member) const;
  bool may_confirm(const Rumour& rumour) const;
  bool is_expected_death(Instant now, const Member& member, const MemberRecord& record) const;
  static uint64_t first_incarnation(uint64_t start);
  void refute(Instant now, const MemberRecord& record);
  void update_member(Instant now, Member& member, Rumour rumour);
  void suspect(Instant now, Member& member, NodeId reporter);
  void run_suspicions(Instant now);
  void announce(Instant now);
  void enqueue_rumour(Instant now, Rumour rumour);

  // sync.cpp
  void send_table(const SocketAddress& to, bool reply_wanted, uint64_t sequence);
  void request_table(const SocketAddress& address);
  bool take_table_request(const TableSync& sync);
  void reply_to_rejected_sync(Instant now, const TableSync& sync);
  void compare_digest(Instant now, const SocketAddress& from, uint64_t theirs);
  uint64_t digest() const { return table_.live_digest() + digest_of(self_); }
  void reconnect(Instant now);
  void send_join(const SocketAddress& seed);

  // gossip.cpp
  void advance_clock(Instant now);
  void postpone_all(Duration by);
  void spread(Instant now);
  void pace(size_t sent_bytes);
  bool active() const { return self_.state == MemberState::kAlive; }
  bool is_forgotten(NodeId node) const { return forgotten_.contains(node); }
  void send(const SocketAddress& to, NodeId recipient, Body body, std::vector<Rumour> first = {});

  const Options options_;
  uint64_t start_;
  Prng prng_;
  MemberRecord self_;
  MemberTable table_;
  RumourQueue queue_;
  LocalHealth health_;
  RumourPacer pacer_;
  std::vector<Probe> probes_;
  std::deque<Probe> overdue_probes_;  // the oldest first
  std::vector<Relay> relays_;
  std::deque<TableRequest> table_requests_;
  std::vector<SocketAddress> seeds_;
  ForgottenNodes forgotten_;
  NodeId watched_;
  uint64_t sequence_counter_ = 0;
  bool prefers_acked_ = false;  // for the next probe
  ReplayGuard datagram_guard_;
  ReplayGuard sync_guard_;

  Instant now_;
  Instant next_probe_;
  Instant contacts_expire_{0};  // until then, the contact with every live member is recent
  Instant next_watch_{0};
  Instant next_spread_;
  Instant next_reconnect_;
  Instant next_sync_;                 // earliest
  Instant next_rejected_sync_reply_;  // earliest
  Instant next_stale_challenge_;      // earliest
  Output output_;
  Counters counters_;
};

}  // namespace es::gossip
