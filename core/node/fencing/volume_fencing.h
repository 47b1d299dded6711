#pragma once
// VolumeFencing: connects the parts of a node that keep a volume from having two writers, and its mirror from
// getting worse data than it has.

#include "core/node/fencing/isolation_fence.h"
#include "core/node/fencing/lease_granter.h"
#include "core/node/fencing/lease_holder.h"
#include "core/node/fencing/mirror_hold.h"
#include "core/node/fencing/ownership_check.h"

namespace es::node {

class VolumeFencing {
 public:
  // The referenced objects must outlive this one.
  VolumeFencing(const LocalMembership& membership, WriteQueue& writes, const gossip::Gossip& gossip,
                agent::Agent& agent, const Manager& manager)
      : agent_(agent),
        ownership_(membership, writes, gossip, agent, manager),
        holder_(writes, agent, ownership_),
        granter_(writes, agent),
        hold_(writes, agent),
        isolation_(membership, agent) {}

  // Call this once, after the agent was restored.
  void start(Instant now, const ports::Loaded& loaded) {
    ownership_.start(now, loaded);
    holder_.start(now, loaded);
    granter_.start(now, loaded);
    hold_.start(now, loaded, ownership_.known_mirrors());
    isolation_.start(now);
  }
  void heard_other_node(Instant now) { isolation_.heard(now); }
  void receive(Step& step, NodeId from, const wire::OwnershipQuery& query) {
    ownership_.receive(step, from, query);
    granter_.receive(step, from, query, is_daemon_stopping_);
  }
  void receive(Step& step, NodeId from, const wire::OwnershipReply& reply, bool is_from_manager) {
    ownership_.receive(step, from, reply, is_from_manager);
    holder_.receive(step, from, reply);
  }
  void daemon_stops() { is_daemon_stopping_ = true; }
  void waive_lease(const std::string& volume) { holder_.waive(volume); }
  // Call this before the agent acts.
  void advance(Step& step) {
    std::vector<LeaseReport> reports;
    ownership_.advance(step);
    hold_.advance(step);
    ports::VolumeDeadlines deadlines = isolation_.advance(step.now);
    faults_due_ = agent_.volumes().apply_faults(step.now, agent_.disk_fault());
    holder_.advance(step, is_daemon_stopping_, std::move(deadlines), reports);
    granter_.advance(step, is_daemon_stopping_, reports);
    agent_.volumes().set_lease_reports(std::move(reports));
  }
  Instant next_deadline() const {
    return std::min({ownership_.next_deadline(), holder_.next_deadline(), granter_.next_deadline(),
                     hold_.next_deadline(), isolation_.next_deadline(), faults_due_});
  }

  bool needs_lease(const std::string& volume) const { return holder_.has_promised(volume); }
  // Returns true if tasks, here or elsewhere, depend on this daemon for their lease.
  bool is_armed() const { return holder_.has_promised() || granter_.is_armed(); }

 private:
  agent::Agent& agent_;
  OwnershipCheck ownership_;
  LeaseHolder holder_;
  LeaseGranter granter_;
  MirrorHold hold_;
  IsolationFence isolation_;
  Instant faults_due_ = kNever;
  bool is_daemon_stopping_ = false;
};

}  // namespace es::node
