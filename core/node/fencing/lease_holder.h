#pragma once
// LeaseHolder: the owner's part in a failover (docs/internals/design/volumes.md#failover). Once it
// has promised so on its disk, the tasks of a volume run only while it has a lease from the node of
// the mirror. Only a higher epoch from a leader, or the operator, ends that promise.

#include <map>
#include <optional>

#include "core/agent/agent.h"
#include "core/node/fencing/ownership_check.h"

namespace es::node {

constexpr Duration kLeaseRequestInterval = seconds(2);
// Without a grant for this long, the owner asks the leader to disarm. The rest of the lease must
// suffice for an election and a commit.
constexpr Duration kLeaseWithdrawTimeout = seconds(5);

class LeaseHolder {
 public:
  // The referenced objects must outlive this one.
  LeaseHolder(WriteQueue& writes, agent::Agent& agent, const OwnershipCheck& addresses)
      : writes_(writes), agent_(agent), addresses_(addresses) {}

  // Call this once, after the agent was restored.
  void start(Instant now, const ports::Loaded& loaded);
  void receive(Step& step, NodeId from, const wire::OwnershipReply& reply);
  // The operator has declared that no other node runs the volume's tasks.
  void waive(const std::string& volume);
  // Adds its reports, and gives the runtime its deadlines together with `deadlines`. Call this before
  // the agent acts.
  void advance(Step& step, bool is_daemon_stopping, ports::VolumeDeadlines deadlines,
               std::vector<LeaseReport>& reports);
  Instant next_deadline() const { return deadline_; }

  // Returns true if the tasks of the volume need a lease; without a name, those of any.
  bool has_promised(const std::string& volume = {}) const;

 private:
  struct Lease {
    wire::LeaseAssignment assigned;
    Instant renewed_at;  // of the last request that was granted, or else when asking began
    bool is_promised = false;
    bool is_withdrawn = false;  // for the rest of this epoch
    bool is_ending = false;     // Its tasks have got their stop signal.
    bool has_expired = false;
    std::optional<Instant> expires_at = {};  // not set until this daemon has had a grant
  };

  void follow_leader(Instant now, const std::vector<wire::LeaseAssignment>& assignments);
  void forget_removed_volumes();
  void request(Step& step, const Lease& lease, const VolumeSummary* lost) const;
  void expire(Step& step, Lease& lease);
  void save();

  WriteQueue& writes_;
  agent::Agent& agent_;
  const OwnershipCheck& addresses_;
  std::map<std::string, Lease> leases_;           // by volume
  std::vector<wire::LeaseAssignment> saved_;      // the promises on the disk
  std::optional<ports::VolumeDeadlines> fenced_;  // as the runtime has them; not set: unknown
  Instant next_request_;
  Instant deadline_ = kNever;
  bool was_leaving_ = false;
};

}  // namespace es::node
