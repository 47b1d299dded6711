#pragma once
// OwnerCheck: decides whether a node could own some volumes, by asking the placement filters about
// the tasks that would follow the volumes there. Moves, drains, mirrors and restores use it.

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/placement/filter.h"

namespace es::volumes {

using VolumeCopies = std::vector<state::Ref<VolumeCopy>>;

// Returns the claims on the copies whose slots exist, each claim once. The services that must be on
// the same node (core/state/affinity.h) count as if they had one.
std::vector<VolumeClaim> live_claims(const state::Draft& draft, const VolumeCopies& copies);

// PossibleOwners: the nodes as all checks of one draft see them. Building this costs as much as the
// cluster is large, so many checks share it.
class PossibleOwners {
 public:
  // `draft` and `liveness` must outlive this object, and must not change meanwhile.
  PossibleOwners(const state::Draft& draft, const state::Liveness& liveness)
      : draft_(draft), liveness_(liveness), candidates_(draft, liveness) {}

  const state::Draft& draft() const { return draft_; }
  const state::Liveness& liveness() const { return liveness_; }
  const placement::Candidates& candidates() const { return candidates_; }
  // Counts the tasks that the candidate's node will have, apart from those of the `checked` slots.
  void add_expected_tasks(placement::Candidate& candidate, const std::vector<VolumeClaim>& checked);

 private:
  struct Slots {
    std::multimap<std::pair<std::string, uint64_t>, state::Ref<Task>> tasks;
    std::vector<VolumeClaim> waiting;  // Their volumes are on the node or move there.
  };

  const Slots& slots_on(NodeId node);

  const state::Draft& draft_;
  const state::Liveness& liveness_;
  const placement::Candidates candidates_;
  std::map<NodeId, Slots> slots_;
};

class OwnerCheck {
 public:
  // `draft` and `liveness` must outlive the check, and must not change meanwhile.
  OwnerCheck(const state::Draft& draft, const state::Liveness& liveness, const VolumeCopies& copies)
      : OwnerCheck(std::make_shared<PossibleOwners>(draft, liveness), copies) {}
  OwnerCheck(std::shared_ptr<PossibleOwners> nodes, const VolumeCopies& copies);

  // Returns why the node could not run all tasks that claim the copies, as in "is paused"; empty if
  // it could.
  std::string why_ineligible(NodeId node) const;
  // Returns the node that the scheduler would choose for the largest of these tasks, or the first of
  // equal nodes. Pre: there are `nodes`, and all of them run tasks.
  NodeId best_of(const std::vector<NodeId>& nodes) const;

 private:
  const std::shared_ptr<PossibleOwners> nodes_;
  const std::vector<VolumeClaim> claims_;
  std::deque<Task> tasks_;                    // one for each claim
  std::vector<placement::Request> requests_;  // refer to `tasks_`
};

// MirrorCheck: decides whether a node may hold a mirror of a volume: it must be allowed to hold
// the bytes of the volume's services, and have their platform.
class MirrorCheck {
 public:
  // `services` is from MountIndex::services_of().
  MirrorCheck(const state::Draft& draft, std::vector<state::Ref<Service>> services)
      : managers_(draft.managers()), services_(std::move(services)) {}

  bool allows(const Node& node) const;

 private:
  std::vector<state::Ref<Node>> managers_;
  std::vector<state::Ref<Service>> services_;
};

}  // namespace es::volumes
