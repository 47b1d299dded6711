#pragma once
// LeaseGranter: the part of a mirror's node in a failover
// (docs/internals/design/volumes.md#failover). It grants leases for its mirrors, also without a
// leader, and promotes none before the last lease has surely ended.

#include <map>
#include <set>

#include "core/agent/agent.h"
#include "core/node/storage/write_queue.h"
#include "core/wire/ownership.h"

namespace es::node {

class LeaseGranter {
 public:
  // The referenced objects must outlive this one.
  LeaseGranter(WriteQueue& writes, agent::Agent& agent) : writes_(writes), agent_(agent) {}

  void start(Instant now, const ports::Loaded& loaded);
  void receive(Step& step, NodeId from, const wire::OwnershipQuery& query, bool is_daemon_stopping);
  // Adds its reports. Call this before the agent acts.
  void advance(Step& step, bool is_daemon_stopping, std::vector<LeaseReport>& reports);
  Instant next_deadline() const { return deadline_; }

  // Returns true if the failover to one of this node's mirrors is armed.
  bool is_armed() const;

 private:
  struct Owner {
    Instant heard_at;
    Duration mirror_age;  // at that time
    bool is_leaving = false;
    bool has_lost_disk = false;  // it has waited for the set time itself
  };

  const wire::IncomingMirror* assignment_of(VolumeMirrorId mirror) const;
  void set_stale(VolumeMirrorId mirror, bool is_stale);
  // Returns the MirrorDamage::id of each group that must not fail over, or no longer.
  std::set<VolumeMirrorId> find_unfit_groups(Instant now,
                                             const std::vector<wire::IncomingMirror>& incoming);

  WriteQueue& writes_;
  agent::Agent& agent_;
  Instant started_at_;  // an earlier daemon may have granted a lease just before
  std::map<VolumeMirrorId, Owner> owners_;
  // The mirrors that were too old when their owner last asked. They are on the disk, because no clock
  // can tell after a power cut.
  std::set<VolumeMirrorId> stale_;
  std::set<VolumeMirrorId> promoted_;  // never granted again, whatever a deposed leader says
  std::map<VolumeMirrorId, Instant> damaged_since_;  // by MirrorDamage::id
  Instant deadline_ = kNever;
};

}  // namespace es::node
