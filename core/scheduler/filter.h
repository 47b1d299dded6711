#pragma once
// Filters: find out why a node cannot run a task. Each filter has a check and an explanation in
// Docker Swarm's words. The explanations of all failed checks are shown as the reason why a task is
// pending.

#include <array>
#include <cstddef>
#include <string>

#include "core/model/task.h"
#include "core/scheduler/candidate.h"
#include "core/scheduler/device_constraint.h"
#include "core/scheduler/volume_constraint.h"

namespace es::scheduler {

// A task that needs a node
struct Request {
  const Task& task;
  bool needs_tunnel = false;  // other nodes must reach it
  // True if this holds for any of its networks
  bool is_encrypted = false;
  bool has_ipv6 = false;
  VolumeConstraint volumes = {};
  DeviceConstraint devices = {};
};

// The result refers to `task`.
Request request_for(const state::Draft& draft, const Task& task);

struct Filter {
  bool (*passes)(const Request& request, const Candidate& candidate);
  std::string (*explain)(size_t node_count);
};

// In the order of the checks. The first filter that fails is the reason for that node.
constexpr size_t kFilterCount = 16;
extern const std::array<Filter, kFilterCount> kFilters;

// Applies the filters to tasks and nodes, and counts the reasons (SwarmKit: scheduler/pipeline.go).
class FilterPipeline {
 public:
  bool passes(const Request& request, const Candidate& candidate);

  // "insufficient resources on 4 nodes; scheduling constraints not satisfied on 1 node": most
  // frequent first. Empty if no node was refused.
  std::string explanation() const;

 private:
  std::array<size_t, kFilterCount> rejections_{};
};

}  // namespace es::scheduler
