#pragma once
// The filters are the one answer to the question whether a node can run a task. Whatever gives a
// task a node asks them: the scheduler, the rebalancer, moves of volumes, drains, restores, and the
// resumption of a disconnected task. A caller to which a filter does not apply skips it by name, so
// a new filter applies to all callers.

#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>

#include "core/model/task.h"
#include "core/placement/candidate.h"
#include "core/placement/device_constraint.h"
#include "core/placement/volume_constraint.h"

namespace es::placement {

// A task that needs a node, and what it needs there.
struct Request {
  const Task& task;
  bool needs_tunnel = false;  // other nodes must reach the task
  bool is_encrypted = false;  // one of the task's networks is encrypted
  bool has_ipv6 = false;      // one of the task's networks has IPv6
  VolumeConstraint volumes = {};
  DeviceConstraint devices = {};
};

// The result refers to `task`.
Request request_for(const state::Draft& draft, const Task& task);
// This is much cheaper, and suits only callers that skip Filter::kVolumes.
Request request_without_volumes(const state::Draft& draft, const Task& task);

// The filters, in the order of the checks. The first filter that fails is the reason for a node.
enum class Filter : uint8_t {
  kAvailable,
  kMemoryController,  // before kResources: without the controller, a node offers no memory
  kResources,
  kConstraints,
  kPlatform,
  kVersion,
  kDevices,
  kFreeDevices,
  kNetworks,
  kDataPath,
  kEncryption,
  kIpv6,
  kHostPorts,
  kMaxReplicas,
  kMaxTasks,
  kVolumes,
};
constexpr size_t kFilterCount = static_cast<size_t>(Filter::kVolumes) + 1;

// Returns the first filter, apart from the skipped ones, that refuses the node; nothing if the node
// can run the task.
std::optional<Filter> first_failure(const Request& request, const Candidate& candidate,
                                    std::initializer_list<Filter> skipped = {});

// Returns true if a task that already runs on the node may stay there. A running task is not stopped
// by a pause of its node, has its networks and volumes, and is not among the tasks that `candidate`
// counts.
bool may_stay(const Request& request, const Candidate& candidate,
              std::initializer_list<Filter> skipped = {});

// Returns true if `task` could run on the node of `old` as soon as that has ended.
bool fits_in_place_of(const state::Draft& draft, const Task& task, const Task& old);

// Filter::kPlatform, for callers that have no task.
bool suits_platform(const Placement& placement, const Node& node);

// Returns why a node fails Filter::kAvailable, as in "is drained".
const char* why_unavailable(const Candidate& candidate);
// Returns why a node fails the filter, as in "has no free host port for service db".
std::string why_ineligible(Filter failed, const Request& request, const Candidate& candidate);

// Applies the filters to tasks and nodes, and counts the reasons (SwarmKit: scheduler/pipeline.go).
class FilterPipeline {
 public:
  bool passes(const Request& request, const Candidate& candidate);

  // Returns the reasons in Docker Swarm's words, the most frequent first: "insufficient resources on
  // 4 nodes; scheduling constraints not satisfied on 1 node". Empty if no node was refused.
  std::string explanation() const;

 private:
  std::array<size_t, kFilterCount> rejections_{};
};

// One of the things that a task can reserve.
struct Resource {
  enum class Kind : uint8_t { kMemory, kCpu, kGeneric };
  Kind kind = Kind::kMemory;
  std::string name = {};  // of a generic one

  int64_t amount_in(const Resources& all) const;
  // Returns "2GiB", "50 %" or "1".
  std::string text(int64_t amount) const;
};

// Returns the resource that a refusal names. Pre: `wanted` does not fit into `free`.
Resource short_resource(const Resources& wanted, const Resources& free);

// Returns ": it reserves 2GiB of memory, but pi-1 has 512MiB free", about the node with the most free
// memory among those that lack only resources. Empty if there is no such node.
std::string missing_resources(const Request& request, const Candidates& candidates);

}  // namespace es::placement
