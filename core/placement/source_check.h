#pragma once
// SourceCheck: places a task where the sources of its bind mounts are, and decides whether a missing
// directory may be created (docs/internals/design/releases.md#compose). `passing` has indexes into
// the candidates.

#include "core/placement/filter.h"

namespace es::placement {

// All arguments must outlive the check.
class SourceCheck {
 public:
  SourceCheck(const state::Draft& draft, const state::Liveness& liveness,
              const Candidates& candidates, const Task& task);

  // Returns true if a node has yet to say whether it has the sources.
  bool awaits_report() const;
  // Keeps the nodes that have the most sources of the task's group.
  void prefer(std::vector<size_t>& passing) const;
  // Removes the nodes that would create a directory which another node may have, or which a task has
  // had. Returns the pending reason if none is left.
  std::string forbid_empty_copies(std::vector<size_t>& passing) const;
  // Returns the directories that the task would create on the node.
  std::vector<std::string> created_on(NodeId node) const;

 private:
  std::string obstacle_to_create(const BindSource& source, std::set<NodeId>& holders) const;

  const state::Draft& draft_;
  const state::Liveness& liveness_;
  const Candidates& candidates_;
  const Task& task_;
  std::vector<BindSource> creatable_;  // those in kCreateHostPathsLabel that tie no task yet
};

}  // namespace es::placement
