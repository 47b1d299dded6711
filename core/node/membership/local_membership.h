#pragma once
// LocalMembership: this node's identity and role, and what it knows about its cluster without
// tables. It keeps these records on the disk.

#include <optional>
#include <string>

#include "core/gossip/gossip.h"
#include "core/node/storage/write_queue.h"
#include "core/state/tables.h"
#include "core/wire/join.h"

namespace es::node {

// Learned addresses of other nodes are written at most this often, to limit wear. Discovery
// replaces addresses that a power cut loses.
constexpr Duration kMembershipSaveInterval = seconds(10);

// Names of records on disk.
constexpr const char* kMembershipRecord = "membership";
constexpr const char* kStartsRecord = "starts";

// What the store contains about the starts of this node.
struct Starts {
  uint64_t count = 0;
  // Incarnation of the first start. The tables contain it from the beginning, so that the first
  // registration does not change objects that a client has just read. 0: draw one.
  uint64_t first_incarnation = 0;

  static constexpr auto kFields = field_list(
      field(1, "Count", &Starts::count), field(2, "FirstIncarnation", &Starts::first_incarnation));
};

class LocalMembership {
 public:
  // `record` and `earlier` are from the disk. `seed` is new at each start.
  LocalMembership(wire::Membership record, const Starts& earlier, uint64_t seed,
                  WriteQueue& writes);

  const wire::Membership& record() const { return record_; }
  uint64_t incarnation() const { return incarnation_; }  // of this start; never 0
  uint64_t start_count() const { return start_count_; }  // including this one
  // Why this board is fenced; empty if it is not.
  const std::optional<std::string>& fence_reason() const { return fence_reason_; }

  // Takes over what the leader says about the cluster. `managers`: those of `info`, with their
  // current addresses. Returns the previous record.
  wire::Membership update(Step& step, const wire::SessionInfo& info,
                          std::vector<wire::ManagerAddress> managers);
  // The cluster was restored from a backup, and has these managers now.
  void set_restored(Instant now, WallTime restored_at, std::vector<wire::ManagerAddress> managers);
  // Sets the address of this node or of a manager. Returns true if the record has changed.
  bool set_address(NodeId node, const SocketAddress& address);
  // Writes the new role and deletes Raft's log. `raft_id`: 0 for a worker.
  void set_role(NodeRole role, uint64_t raft_id);
  // A clone of this node has counted `starts`. Returns true if start_count() was raised above it.
  bool raise_start_count(uint64_t starts);
  // Another board with this identity was first. Stores that, unless an earlier start has. The rest of
  // the record stays until the operator acts, because it is as valid as the other board's.
  void fence(Step& step);
  // Replaces wire::kAnyRaftId with the ID that the leader has named, which may be 0, and deletes
  // Raft's log.
  void set_lost_raft_id(Instant now, uint64_t raft_id);

  // Makes gossip ignore the removed nodes. `tables`: null on a worker.
  void forget_removed(gossip::Gossip& gossip, const state::Tables* tables) const;

  // Writes the records that are due.
  void advance(Instant now);
  Instant next_deadline() const { return dirty_ ? next_save_ : kNever; }

 private:
  void set_managers(std::vector<wire::ManagerAddress> managers);
  void save(Instant now);
  void save_starts();

  WriteQueue& writes_;
  wire::Membership record_;
  bool dirty_ = false;  // record_ differs from the disk
  Instant next_save_{0};
  const uint64_t incarnation_;
  uint64_t start_count_;
  bool start_saved_ = false;
  std::optional<std::string> fence_reason_;
};

}  // namespace es::node
