#pragma once
// RoleManager: the tables say which nodes should be managers, and this changes Raft's configuration
// accordingly, one change at a time (thesis §4.1; SwarmKit: role_manager.go). A new manager starts
// as a learner and is promoted when it has caught up (thesis §4.2.1), so that it never delays a
// commit while it copies the log.

#include <map>
#include <optional>
#include <vector>

#include "core/node/manager/replica.h"
#include "core/node/step.h"
#include "core/state/draft.h"

namespace es::node {

// A Raft peer counts as active for this long after its last reply. Two election timeouts: unless it
// is quiescent, Raft checks once in each, and a reply may be in flight.
constexpr Duration kPeerActivityTimeout = kRaftTickInterval * (2 * kElectionTicks);

class RoleManager {
 public:
  // `replica` leads, and outlives the role manager.
  explicit RoleManager(Replica& replica) : replica_(replica) {}

  // Records which peers have replied. Returns true if a change of the members was committed since
  // the last call: that changes no table, but appoint_managers() and the next change wait for it.
  bool observe(Instant now);
  // Returns true if this member of Raft has replied within kPeerActivityTimeout.
  bool is_active(Instant now, raft::PeerId peer) const;
  // Returns kPrecondition if the command is a demotion that would cost the quorum.
  std::optional<Error> quorum_error(Instant now, const state::Draft& draft,
                                    const orchestrator::Command& command) const;
  // Gives a Raft ID to each node that should be a manager. A demoted node loses its ID after Raft
  // has removed it.
  void appoint_managers(state::Draft& draft) const;
  // Proposes the next change of the members, if one is due and safe. Returns true if it did.
  bool change_members(Step& step);
  // Transfers leadership to an active voter that has all committed entries, if the other active
  // voters are a quorum. The voter must have stored the entry `min_match`. `reason` is for the log.
  void hand_over(Step& step, const char* reason, raft::Index min_match = 0);

 private:
  std::optional<raft::MemberChange> next_change(Step& step);
  std::optional<raft::MemberChange> next_removal(Step& step,
                                                 const std::vector<raft::PeerId>& unwanted);
  bool keeps_quorum_without(raft::PeerId peer) const;
  void transfer_leadership(Step& step, const std::vector<raft::PeerId>& unwanted,
                           const char* reason, raft::Index min_match = 0);

  Replica& replica_;
  std::map<raft::PeerId, Instant> last_active_;
  bool members_changing_ = false;  // a change was pending at the last check
  // Each step tries again, but the decision is logged once.
  bool transfer_logged_ = false;
  bool removal_wait_logged_ = false;
};

}  // namespace es::node
