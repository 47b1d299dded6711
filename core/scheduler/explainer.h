#pragma once
// Explainer: tells the user why a task does not get the node that has its volumes or its devices.

#include "core/placement/candidate.h"
#include "core/placement/filter.h"

namespace es::scheduler {

class Explainer {
 public:
  // Both arguments outlive this object.
  Explainer(const state::Draft& draft, const placement::Candidates& candidates)
      : draft_(draft), candidates_(candidates) {}

  // Returns why the node does not get the task, as the predicate of a sentence about the node.
  std::string fault_of(const placement::Request& request, NodeId node) const;
  // Pre: a volume ties the task to a node.
  placement::PendingReason volume_reason(const placement::Request& request) const;
  // `filtered` is the explanation of the filters. Pre: the task names devices.
  std::string device_reason(const placement::Request& request, const std::string& filtered) const;

 private:
  std::vector<NodeId> nodes_with(const placement::DeviceConstraint& wanted) const;

  const state::Draft& draft_;
  const placement::Candidates& candidates_;
};

}  // namespace es::scheduler
