#pragma once
// StackRelease: the services of a stack as one deploy has asked for them. The leader applies, judges
// and undoes it, and `stack rollback` returns to it (docs/internals/design/releases.md#deploys).

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/meta.h"
#include "core/model/service.h"

namespace es {

constexpr size_t kMaxReleasesPerStack = 5;

enum class ReleasePhase : uint8_t {
  kReplaced = 0,     // a newer release or another command has taken over before the verdict
  kSucceeded = 1,    // all changed services have outlasted their monitor period; see ReleaseTrial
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

// Why a release acts on a service. The dry run and the log show the names.
enum class ServiceChange : uint8_t {
  kNone = 0,
  kCreated = 1,
  kNewSpec = 2,
  kNotProvenYet = 3,
  kAwaitedStep = 4,
  kStep = 5,
  kKnownVersion = 6,
  kLeftByReplacedRelease = 7,
  kStopped = 8,
  kPaused = 9,
  kStopsForStep = 10,
  kEnded = 11,
};
constexpr auto enum_names(ServiceChange) {
  using enum ServiceChange;
  return std::array{EnumName{kNone, "it is unchanged"},
                    EnumName{kCreated, "it is new"},
                    EnumName{kNewSpec, "its specification has changed"},
                    EnumName{kNotProvenYet, "its version has not passed a release yet"},
                    EnumName{kAwaitedStep, "the step runs again, and a changed service awaits it"},
                    EnumName{kStep, "the step runs again"},
                    EnumName{kKnownVersion, "it returns to a version that has worked"},
                    EnumName{kLeftByReplacedRelease, "the last release has not finished with it"},
                    EnumName{kStopped, "it starts again"},
                    EnumName{kPaused, "its paused update continues"},
                    EnumName{kStopsForStep, "it stops for a step that shares its data"},
                    EnumName{kEnded, "it has ended, and starts again"}};
}

// What a release does with one of its services. It never changes after the release was accepted.
struct ServicePlan {
  // The client sets these two, because a specification does not tell a default from a choice.
  FailureAction failure_action = FailureAction::kRollback;
  std::optional<UpdateOrder> rollback_order = {};  // The default is the order of the update.
  ServiceChange change = ServiceChange::kNone;
  bool is_orphan = false;  // The stack has the service, but its files do not name it.
  bool is_step = false;    // The service must run to completion.
  // The service crashed before the release, so it cannot fail the trial.
  bool was_crashing = false;
  bool is_spread = false;              // The client sets this; see DataRule.
  PinRule pin_rule = PinRule::kUnset;  // The client sets this, too.

  // Returns true if the service gets a version that has yet to show that it works.
  bool has_new_version() const {
    return change == ServiceChange::kCreated || change == ServiceChange::kNewSpec ||
           change == ServiceChange::kNotProvenYet;
  }
  // Returns true if the release waits for the service even in an outage, and fails with it.
  bool is_required() const { return has_new_version() || change == ServiceChange::kAwaitedStep; }
  bool runs_step() const { return is_step && (is_required() || change == ServiceChange::kStep); }

  static constexpr auto kFields = field_list(
      field(4, "Orphan", &ServicePlan::is_orphan), field(5, "Step", &ServicePlan::is_step),
      field(8, "FailureAction", &ServicePlan::failure_action),
      field(9, "RollbackOrder", &ServicePlan::rollback_order),
      field(10, "Change", &ServicePlan::change),
      field(11, "WasCrashing", &ServicePlan::was_crashing),
      field(12, "Spread", &ServicePlan::is_spread, since(13)),
      field(13, "PinRule", &ServicePlan::pin_rule, since(13)));
  bool operator==(const ServicePlan&) const = default;
};

// For this long after its success, a crash loop still fails a release. It must cover two starts of a
// program that takes minutes to load on a small board.
constexpr Duration kReleaseTrialPeriod = minutes(10);

enum class TrialState : uint8_t {
  kNone = 0,  // The trial has not begun, or has ended without a finding.
  kRunning = 1,
  kEndedCrashing = 2,  // A changed service was crashing, but that has not failed the release.
  kFailed = 3,
};
constexpr auto enum_names(TrialState) {
  using enum TrialState;
  return std::array{EnumName{kNone, "none"}, EnumName{kRunning, "running"},
                    EnumName{kEndedCrashing, "ended crashing"}, EnumName{kFailed, "failed"}};
}

struct PrunedService {
  ServiceId id;  // The names of its anonymous volumes contain this.
  ServiceSpec spec;

  static constexpr auto kFields =
      field_list(field(1, "ID", &PrunedService::id), field(2, "Spec", &PrunedService::spec));
  bool operator==(const PrunedService&) const = default;
};

// The way back of a release that has succeeded. The lists are empty once it can no longer go back.
struct ReleaseTrial {
  TrialState state = TrialState::kNone;
  std::vector<PrunedService> pruned = {};  // As they were when the release was accepted.
  std::vector<Rollout> rollouts = {};      // One for each service, as it was at the success.
  // The changed and pruned services that can cut their board off, if the release is from a server.
  // A header ends this (ChannelCheck), and the trial does not end before that.
  std::vector<std::string> network_services = {};

  bool is_network_service(const std::string& name) const {
    return std::ranges::count(network_services, name) > 0;
  }

  static constexpr auto kFields =
      field_list(field(1, "State", &ReleaseTrial::state), field(2, "Pruned", &ReleaseTrial::pruned),
                 field(3, "Rollouts", &ReleaseTrial::rollouts),
                 field(4, "NetworkServices", &ReleaseTrial::network_services, since(12)));
  bool operator==(const ReleaseTrial&) const = default;
};

// The old versions to which a failed release has gone back may no longer work, as after a migration.
// So they are on trial, too, and a crash loop of one leads forward again
// (docs/internals/design/releases.md#going-back).
struct RollbackTrial {
  // The service whose crash loop has failed the request of this release. It may be of another stack.
  std::string crashed = {};
  // The services that have gone back only because they had changed no file of their data.
  std::vector<std::string> with_unchanged_data = {};

  bool empty() const { return crashed.empty() && with_unchanged_data.empty(); }

  static constexpr auto kFields =
      field_list(field(1, "Crashed", &RollbackTrial::crashed),
                 field(2, "WithUnchangedData", &RollbackTrial::with_unchanged_data));
  bool operator==(const RollbackTrial&) const = default;
};

struct ReleaseBundle {
  std::string series;
  uint64_t sequence = 0;
  uint64_t key_list = 0;        // as in BundleId
  bool prunes = false;          // The request removes the stacks of the series that it lacks.
  bool is_from_server = false;  // and not from a file or a stick

  static constexpr auto kFields = field_list(
      field(1, "Series", &ReleaseBundle::series), field(2, "Sequence", &ReleaseBundle::sequence),
      field(3, "Prune", &ReleaseBundle::prunes),
      field(4, "FromServer", &ReleaseBundle::is_from_server, since(12)),
      field(10, "KeyList", &ReleaseBundle::key_list));
  bool operator==(const ReleaseBundle&) const = default;
};

// Who has asked for a release. The client chooses all members.
struct ReleaseOrigin {
  // A repeated request with this ID has no effect. The releases of one request succeed or go back
  // together. For a bundle, the ID is its digest.
  std::string request_id;
  std::string user = {};
  std::string commit = {};                   // of the project's git repository
  std::optional<ReleaseBundle> bundle = {};  // set if the release is from a bundle
  std::string project = {};  // the key `name` of the Compose files, if they have one

  static constexpr auto kFields = field_list(
      field(1, "RequestID", &ReleaseOrigin::request_id), field(2, "User", &ReleaseOrigin::user),
      field(3, "Commit", &ReleaseOrigin::commit), field(5, "Bundle", &ReleaseOrigin::bundle),
      field(6, "Project", &ReleaseOrigin::project, since(12)));
  bool operator==(const ReleaseOrigin&) const = default;
};

// A loaded image that a deploy has found under a name. If a service does not run it after that
// release, it was taken back, and a later deploy does not bring it back unasked.
struct OfferedBuild {
  std::string name;  // "shop-web:latest"
  std::string digest;
  uint64_t load_count = 0;  // how often users had loaded it, on all nodes together

  static constexpr auto kFields =
      field_list(field(1, "Name", &OfferedBuild::name), field(2, "Digest", &OfferedBuild::digest),
                 field(3, "LoadCount", &OfferedBuild::load_count));
  bool operator==(const OfferedBuild&) const = default;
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
  // The services that another command has changed or removed while the release was under way.
  std::vector<std::string> withdrawn;
  std::vector<std::string> completed;  // The services that had run to completion at the success.
  uint64_t first_number = 0;           // The release that has first deployed these versions.
  // The release is a rollback to versions that had succeeded before the running ones were deployed.
  bool is_downgrade = false;
  ReleaseTrial trial;
  std::vector<OfferedBuild> offered_builds;  // One for each name, sorted by it.
  RollbackTrial rollback_trial;              // It is empty again when that trial has ended.
  // Only if the leader has made this release to return to the failed release `restored_number`: how
  // the old version has crashed.
  std::string forward_cause;
  // The release has failed only because no header has come, which is no verdict on its bundle.
  bool is_cut_off = false;

  bool goes_forward() const { return !forward_cause.empty(); }
  bool is_rollback_on_trial() const {
    return phase == ReleasePhase::kFailed && !rollback_trial.empty();
  }

  // A bundle removes a stack by a release without services
  // (docs/internals/design/bundles.md#channels).
  bool is_removal() const { return services.empty(); }
  bool has_removed_stack() const { return is_removal() && phase == ReleasePhase::kSucceeded; }

  static constexpr auto kFields = field_list(
      field(1, "ID", &StackRelease::id), field(2, "Meta", &StackRelease::meta),
      field(3, "Stack", &StackRelease::stack), field(4, "Number", &StackRelease::number),
      field(5, "Services", &StackRelease::services), field(6, "Phase", &StackRelease::phase),
      field(7, "LoadedImages", &StackRelease::loaded_images),
      field(8, "RestoredNumber", &StackRelease::restored_number),
      field(9, "Plans", &StackRelease::plans), field(10, "Pruned", &StackRelease::pruned),
      field(11, "Origin", &StackRelease::origin), field(12, "First", &StackRelease::is_first),
      field(13, "Cause", &StackRelease::cause), field(14, "FailedTask", &StackRelease::failed_task),
      field(15, "Kept", &StackRelease::kept), field(16, "Withdrawn", &StackRelease::withdrawn),
      field(17, "Completed", &StackRelease::completed),
      field(18, "FirstNumber", &StackRelease::first_number),
      field(19, "Downgrade", &StackRelease::is_downgrade), field(20, "Trial", &StackRelease::trial),
      field(21, "OfferedBuilds", &StackRelease::offered_builds, since(12)),
      field(22, "RollbackTrial", &StackRelease::rollback_trial, since(12)),
      field(23, "ForwardCause", &StackRelease::forward_cause, since(12)),
      field(24, "CutOff", &StackRelease::is_cut_off, since(12)));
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

// Returns the newest release that has succeeded, was neither rolled back nor crashing, and differs
// from the newest one if that has succeeded. Null if there is none.
ReleaseRef previous_good_release(const Releases& releases);

}  // namespace es
