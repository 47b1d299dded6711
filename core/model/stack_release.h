#pragma once
// StackRelease: the services of a stack as one deploy has asked for them. The leader applies, judges
// and undoes it, and `stack rollback` returns to it (docs/decisions/0076).

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include <memory>
#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/meta.h"
#include "core/model/service.h"

namespace es {

constexpr size_t kMaxReleasesPerStack = 5;

enum class ReleasePhase : uint8_t {
  kReplaced = 0,     // a newer release or another command has taken over before the verdict
  kSucceeded = 1,    // all changed services have outlasted their monitor period
  kFailed = 2,       // all that can go back has gone back
  kPulling = 3,      // the nodes fetch the images, and no service has changed
  kUpdating = 4,     // the steps run, and then the other services are updated
  kRollingBack = 5,  // it has failed, and its services go back
};
constexpr auto enum_names(ReleasePhase) {
  using enum ReleasePhase;
  return std::array{EnumName{kReplaced, "replaced"}, EnumName{kSucceeded, "succeeded"},
                    EnumName{kFailed, "failed"},     EnumName{kPulling, "pulling"},
                    EnumName{kUpdating, "updating"}, EnumName{kRollingBack, "rolling back"}};
}

constexpr bool is_under_way(ReleasePhase phase) { return phase >= ReleasePhase::kPulling; }

// How far the tasks of a service are with its present specification.
enum class ServiceState : uint8_t {
  kStarting,  // also while old tasks stop, and while a step runs
  kWaiting,   // for a node, a registry, a disk, a device or another service
  kFailing,   // a task has failed, or is unhealthy
  kRunning,   // in all slots that have a node
  kComplete,  // it has done its work, or has none
};
constexpr auto enum_names(ServiceState) {
  using enum ServiceState;
  return std::array{EnumName{kStarting, "starting"}, EnumName{kWaiting, "waiting"},
                    EnumName{kFailing, "failing"}, EnumName{kRunning, "running"},
                    EnumName{kComplete, "complete"}};
}

// What a release does with one of its services.
struct ServicePlan {
  // The client sets these three, because a specification does not tell a default from a choice.
  bool sets_order = false;
  bool sets_rollback_order = false;
  bool sets_failure_action = false;
  bool is_orphan = false;   // the stack has the service, but its files do not name it
  bool is_step = false;     // also set at the end, for any service that has run to completion
  bool is_changed = false;  // the release acts on the service
  bool is_judged = false;   // the service can fail the release, or make it wait

  static constexpr auto kFields = field_list(
      field(1, "SetsOrder", &ServicePlan::sets_order),
      field(2, "SetsRollbackOrder", &ServicePlan::sets_rollback_order),
      field(3, "SetsFailureAction", &ServicePlan::sets_failure_action),
      field(4, "Orphan", &ServicePlan::is_orphan), field(5, "Step", &ServicePlan::is_step),
      field(6, "Changed", &ServicePlan::is_changed), field(7, "Judged", &ServicePlan::is_judged));
  bool operator==(const ServicePlan&) const = default;
};

// Who has asked for a release. The client chooses all members.
struct ReleaseOrigin {
  // A repeated request with this ID has no effect. The releases of one request succeed or go back
  // together. For a bundle, the ID is its sequence number, a space and its digest.
  std::string request_id;
  std::string user = {};
  std::string commit = {};  // of the project's git repository
  std::string bundle = {};  // the name of the series; empty unless the release is from a bundle

  static constexpr auto kFields = field_list(
      field(1, "RequestID", &ReleaseOrigin::request_id), field(2, "User", &ReleaseOrigin::user),
      field(3, "Commit", &ReleaseOrigin::commit), field(4, "Bundle", &ReleaseOrigin::bundle));
  bool operator==(const ReleaseOrigin&) const = default;
};

using StackReleaseId = Id<struct StackReleaseTag>;

struct StackRelease {
  StackReleaseId id;
  Meta meta;
  std::string stack;
  uint64_t number = 0;                // from 1 in each stack
  std::vector<ServiceSpec> services;  // in start order; with registry logins only while under way
  ReleasePhase phase = ReleasePhase::kReplaced;
  std::vector<std::string> loaded_images;  // the references that no registry can supply
  uint64_t restored_number = 0;            // of the release that a rollback has returned to
  std::vector<ServicePlan> plans;          // one for each service
  std::vector<std::string> pruned;         // the services that go when the release has succeeded
  ReleaseOrigin origin;
  bool is_first = false;          // no version of the stack has worked yet
  std::string cause;              // why the release has failed, or was replaced
  TaskId failed_task;             // the task whose output explains the failure; empty if none
  std::vector<std::string> kept;  // the services that have not gone back after the failure

  static constexpr auto kFields = field_list(
      field(1, "ID", &StackRelease::id), field(2, "Meta", &StackRelease::meta),
      field(3, "Stack", &StackRelease::stack), field(4, "Number", &StackRelease::number),
      field(5, "Services", &StackRelease::services), field(6, "Phase", &StackRelease::phase),
      field(7, "LoadedImages", &StackRelease::loaded_images),
      field(8, "RestoredNumber", &StackRelease::restored_number),
      field(9, "Plans", &StackRelease::plans), field(10, "Pruned", &StackRelease::pruned),
      field(11, "Origin", &StackRelease::origin), field(12, "First", &StackRelease::is_first),
      field(13, "Cause", &StackRelease::cause), field(14, "FailedTask", &StackRelease::failed_task),
      field(15, "Kept", &StackRelease::kept));
  bool operator==(const StackRelease&) const = default;
};

// The name in the place of a service's, for the tasks that only fetch the images of a release. No
// service can have it.
constexpr const char* kPullTaskName = "_pull";

using ReleaseRef = std::shared_ptr<const StackRelease>;
using Releases = std::vector<ReleaseRef>;  // of one stack, the oldest first

// Compares two specifications, apart from the registry login and the counter of forced updates.
bool is_same_version(ServiceSpec a, const ServiceSpec& b);

// Returns true if the release has this version of the service.
bool has_version(const StackRelease& release, const ServiceSpec& spec);
bool has_same_versions(const StackRelease& a, const StackRelease& b);

// Returns the newest release that has succeeded; null if there is none.
ReleaseRef last_good_release(const Releases& releases);

// Returns true if `release` has succeeded, and a rollback has then returned to an earlier one.
bool was_rolled_back(const Releases& releases, const StackRelease& release);

// Returns where a rollback without a number leads: to the newest release that has succeeded, was not
// rolled back, and differs from the one that runs. Null if there is none.
ReleaseRef rollback_target(const Releases& releases);

}  // namespace es
