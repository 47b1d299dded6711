#pragma once
// OwnerCheck: decides whether a node could own some volumes, by asking the placement filters about
// the tasks that would follow the volumes there. Moves, drains, mirrors and restores use it.

#include <deque>
#include <string>
#include <vector>

#include "core/placement/filter.h"

namespace es::volumes {

using VolumeCopies = std::vector<state::Ref<VolumeCopy>>;

// Returns the claims on the copies whose slots exist, each claim once. The services that must be on
// the same node (core/state/affinity.h) count as if they had one.
std::vector<VolumeClaim> live_claims(const state::Draft& draft, const VolumeCopies& copies);

class OwnerCheck {
 public:
  // `draft` and `liveness` must outlive the check, and must not change meanwhile.
  OwnerCheck(const state::Draft& draft, const state::Liveness& liveness,
             const VolumeCopies& copies);

  // Returns why the node could not run all tasks that claim the copies, as in "is paused"; empty if
  // it could.
  std::string why_ineligible(NodeId node) const;

 private:
  void add_expected_tasks(placement::Candidate& candidate) const;

  const state::Draft& draft_;
  const state::Liveness& liveness_;
  const placement::Candidates candidates_;
  const std::vector<VolumeClaim> claims_;
  std::deque<Task> tasks_;                    // one for each claim
  std::vector<placement::Request> requests_;  // refer to `tasks_`
};

// MirrorCheck: decides whether a node may hold a mirror of a volume: it must be allowed to hold
// the bytes of the volume's services, and have their platform.
class MirrorCheck {
 public:
  MirrorCheck(const state::Draft& draft, const VolumeCopy& copy);

  bool allows(const Node& node) const;

 private:
  std::vector<state::Ref<Node>> managers_;
  std::vector<Placement> placements_;
};

}  // namespace es::volumes
