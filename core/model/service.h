#pragma once
// Service: what a user wants to run. Its tasks are created from it.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/shared.h"
#include "core/base/time.h"
#include "core/model/endpoint.h"
#include "core/model/meta.h"
#include "core/model/node_device.h"
#include "core/model/rollout.h"
#include "core/model/stack.h"
#include "core/model/task_spec.h"

namespace es {

struct ReplicatedMode {
  std::optional<uint64_t> replicas;  // default: 1

  static constexpr auto kFields = field_list(field(1, "Replicas", &ReplicatedMode::replicas));
  bool operator==(const ReplicatedMode&) const = default;
};

struct GlobalMode {
  static constexpr auto kFields = field_list();
  bool operator==(const GlobalMode&) const = default;
};

struct ReplicatedJobMode {
  std::optional<uint64_t> max_concurrent;     // default: 1
  std::optional<uint64_t> total_completions;  // default: max_concurrent

  static constexpr auto kFields =
      field_list(field(1, "MaxConcurrent", &ReplicatedJobMode::max_concurrent),
                 field(2, "TotalCompletions", &ReplicatedJobMode::total_completions));
  bool operator==(const ReplicatedJobMode&) const = default;
};

struct GlobalJobMode {
  static constexpr auto kFields = field_list();
  bool operator==(const GlobalJobMode&) const = default;
};

// Exactly one is set, as in Docker's API.
struct ServiceMode {
  std::optional<ReplicatedMode> replicated;
  std::optional<GlobalMode> global;
  std::optional<ReplicatedJobMode> replicated_job;
  std::optional<GlobalJobMode> global_job;

  static constexpr auto kFields = field_list(
      field(1, "Replicated", &ServiceMode::replicated), field(2, "Global", &ServiceMode::global),
      field(3, "ReplicatedJob", &ServiceMode::replicated_job),
      field(4, "GlobalJob", &ServiceMode::global_job));
  bool operator==(const ServiceMode&) const = default;
};

enum class FailureAction : uint8_t { kPause = 0, kContinue = 1, kRollback = 2 };
constexpr auto enum_names(FailureAction) {
  return std::array{EnumName{FailureAction::kPause, "pause"},
                    EnumName{FailureAction::kContinue, "continue"},
                    EnumName{FailureAction::kRollback, "rollback"}};
}

enum class UpdateOrder : uint8_t { kStopFirst = 0, kStartFirst = 1 };
constexpr auto enum_names(UpdateOrder) {
  return std::array{EnumName{UpdateOrder::kStopFirst, "stop-first"},
                    EnumName{UpdateOrder::kStartFirst, "start-first"}};
}

struct UpdateConfig {
  uint64_t parallelism = 1;  // 0: all at the same time
  Duration delay;
  FailureAction failure_action = FailureAction::kPause;
  std::optional<Duration> monitor;  // default: 5 s
  // Docker's MaxFailureRatio * 10^6: core has no floating point
  uint64_t max_failure_ratio_millionths = 0;
  UpdateOrder order = UpdateOrder::kStopFirst;

  static constexpr auto kFields = field_list(
      field(1, "Parallelism", &UpdateConfig::parallelism), field(2, "Delay", &UpdateConfig::delay),
      field(3, "FailureAction", &UpdateConfig::failure_action),
      field(4, "Monitor", &UpdateConfig::monitor),
      field(5, "MaxFailureRatio", &UpdateConfig::max_failure_ratio_millionths),
      field(6, "Order", &UpdateConfig::order));
  bool operator==(const UpdateConfig&) const = default;
};

enum class UpdateState : uint8_t {
  kNone = 0,
  kUpdating,
  kPaused,
  kCompleted,
  kRollbackStarted,
  kRollbackPaused,
  kRollbackCompleted,
};
constexpr auto enum_names(UpdateState) {
  return std::array{EnumName{UpdateState::kNone, ""},
                    EnumName{UpdateState::kUpdating, "updating"},
                    EnumName{UpdateState::kPaused, "paused"},
                    EnumName{UpdateState::kCompleted, "completed"},
                    EnumName{UpdateState::kRollbackStarted, "rollback_started"},
                    EnumName{UpdateState::kRollbackPaused, "rollback_paused"},
                    EnumName{UpdateState::kRollbackCompleted, "rollback_completed"}};
}

struct UpdateStatus {
  UpdateState state = UpdateState::kNone;
  WallTime started_at;
  WallTime completed_at;
  std::string message;

  static constexpr auto kFields = field_list(field(1, "State", &UpdateStatus::state),
                                             field(2, "StartedAt", &UpdateStatus::started_at),
                                             field(3, "CompletedAt", &UpdateStatus::completed_at),
                                             field(4, "Message", &UpdateStatus::message));
  bool operator==(const UpdateStatus&) const = default;
};

// Consecutive due times of a schedule, including both ends.
struct DueTimes {
  // If a clock shows this much less than `last`, the clock that recorded it was wrong, or this one
  // is. Waiting for `last` could then stop the schedule for years. Vixie cron has the same limit.
  static constexpr Duration kMaxClockLead = hours(3);

  WallTime first;
  WallTime last;

  // Returns true if `due` is one of these times, and a clock that shows `now` should trust them.
  bool covers(WallTime due, WallTime now) const {
    return first <= due && due <= last && last - now <= kMaxClockLead;
  }

  static constexpr auto kFields =
      field_list(field(1, "First", &DueTimes::first), field(2, "Last", &DueTimes::last));
  bool operator==(const DueTimes&) const = default;
};

// A job runs once per iteration. Without a schedule, every update of its service starts the next
// one.
struct JobStatus {
  Version iteration;
  WallTime last_execution;
  bool is_idle = false;  // no slot begins before the next iteration
  // The due times that were run or skipped. The last element follows the leader's clock; the others
  // are from before a jump of the clock or an outage.
  std::vector<DueTimes> handled = {};
  static constexpr size_t kMaxHandled = 8;

  static constexpr auto kFields =
      field_list(field(1, "JobIteration", &JobStatus::iteration),
                 field(2, "LastExecution", &JobStatus::last_execution),
                 field(3, "Idle", &JobStatus::is_idle), field(4, "Handled", &JobStatus::handled));
  bool operator==(const JobStatus&) const = default;
};

struct ServiceSpec {
  std::string name;
  Labels labels;
  Shared<TaskSpec> task;
  ServiceMode mode;
  std::optional<UpdateConfig> update;
  std::optional<UpdateConfig> rollback;
  std::optional<EndpointSpec> endpoint;

  static constexpr auto kFields =
      field_list(field(1, "Name", &ServiceSpec::name), field(2, "Labels", &ServiceSpec::labels),
                 field(3, "TaskTemplate", &ServiceSpec::task), field(4, "Mode", &ServiceSpec::mode),
                 field(5, "UpdateConfig", &ServiceSpec::update),
                 field(6, "RollbackConfig", &ServiceSpec::rollback),
                 field(7, "EndpointSpec", &ServiceSpec::endpoint));
  bool operator==(const ServiceSpec&) const = default;
};

enum class StoppedBy : uint8_t { kNobody = 0, kUser = 1, kRelease = 2 };
constexpr auto enum_names(StoppedBy) {
  using enum StoppedBy;
  return std::array{EnumName{kNobody, ""}, EnumName{kUser, "user"}, EnumName{kRelease, "release"}};
}

// What the last deploy has asked for the data of a service with Compose's defaults.
enum class DataRule : uint8_t {
  kUnset = 0,   // No deploy has set it, so its anonymous volumes tie no task.
  kShared = 1,  // Its replicas share their volumes.
  kSpread = 2,  // Each node gets a copy of its own.
};
constexpr auto enum_names(DataRule) {
  using enum DataRule;
  return std::array{EnumName{kUnset, "unset"}, EnumName{kShared, "shared"},
                    EnumName{kSpread, "spread"}};
}

// A slot of a replicated service has a number, and one of a global service has a node.
struct SlotName {
  uint64_t number = 0;
  NodeId node;

  static constexpr auto kFields =
      field_list(field(1, "Number", &SlotName::number), field(2, "NodeID", &SlotName::node));
  bool operator==(const SlotName&) const = default;
};

// An earlier specification, and the slots that have run it and have started no later one
// (docs/internals/design/releases.md#slots).
struct SlotVersion {
  Version spec_version;
  Shared<TaskSpec> spec;
  std::vector<PublishedPort> host_ports;
  std::vector<SlotName> slots;

  static constexpr auto kFields = field_list(
      field(1, "SpecVersion", &SlotVersion::spec_version), field(2, "Spec", &SlotVersion::spec),
      field(3, "HostPorts", &SlotVersion::host_ports), field(4, "Slots", &SlotVersion::slots));
  bool operator==(const SlotVersion&) const = default;
};

// What a deploy asks for an image to which it has given no digest
// (docs/internals/design/images.md#pins).
enum class PinRule : uint8_t {
  kUnset = 0,
  kNoPin = 1,
  kFirstTask = 2,  // The lookup has failed, so all replicas get the build of the first one.
  kIfAlike = 3,    // The service runs already, so it is pinned only if no replica must restart.
};
constexpr auto enum_names(PinRule) {
  using enum PinRule;
  return std::array{EnumName{kUnset, "unset"}, EnumName{kNoPin, "never"},
                    EnumName{kFirstTask, "first-task"}, EnumName{kIfAlike, "if-alike"}};
}

struct AwaitedPin {
  std::string image;  // The rule is void while the service has another image.
  PinRule rule = PinRule::kUnset;

  static constexpr auto kFields =
      field_list(field(1, "Image", &AwaitedPin::image), field(2, "Rule", &AwaitedPin::rule));
  bool operator==(const AwaitedPin&) const = default;
};

struct Service {
  ServiceId id;
  Meta meta;
  ServiceSpec spec;
  // The service's version when the update to `spec` began: different from that of all its older
  // tasks
  Version spec_version;
  std::optional<ServiceSpec> previous_spec;
  Version previous_spec_version;
  std::optional<UpdateStatus> update_status;
  std::optional<JobStatus> job_status;  // set for jobs
  ServiceEndpoint endpoint;
  bool is_rebalancing = false;  // set by `service rebalance` until no task has a better node
  // The last update sent `spec` again. Clients then see it as the previous one, too, although a
  // rollback still goes to `previous_spec` (docs/internals/design/operation.md#dockers-socket).
  bool is_spec_repeated = false;
  std::vector<DeviceBinding> device_bindings = {};  // the newest last
  // No task of `previous_spec` has outlasted its monitor period, so nothing rolls back to it.
  bool has_previous_failed = false;
  std::optional<Rollout> rollout = {};
  StoppedBy stopped_by = StoppedBy::kNobody;
  // The service is a step that a release has left out. It does not run, and counts as complete.
  bool is_skipped = false;
  bool has_spec_failed = false;  // a release has failed before `spec` had shown that it works
  // A task with this `spec_version` has failed on the node to which it moved. Nothing moves the
  // service to make room until it is updated, because that would fail again.
  std::optional<Version> failed_move_version = {};
  // It is no part of the specification, so that an unchanged file restarts nothing.
  DataRule data_rule = DataRule::kUnset;
  // It is empty unless a release changes the service, or has failed and left some slots untouched.
  std::vector<SlotVersion> slot_versions = {};
  // The last `spec_version` of which a container has started while a release could take it back.
  std::optional<Version> started_version = {};
  std::optional<AwaitedPin> awaited_pin = {};

  static constexpr auto kFields = field_list(
      field(1, "ID", &Service::id), field(2, "Meta", &Service::meta),
      field(3, "Spec", &Service::spec), field(4, "SpecVersion", &Service::spec_version),
      field(5, "PreviousSpec", &Service::previous_spec),
      field(6, "UpdateStatus", &Service::update_status),
      field(7, "PreviousSpecVersion", &Service::previous_spec_version),
      field(8, "JobStatus", &Service::job_status), field(9, "Endpoint", &Service::endpoint),
      field(10, "Rebalancing", &Service::is_rebalancing),
      field(11, "SpecRepeated", &Service::is_spec_repeated),
      field(15, "DeviceBindings", &Service::device_bindings),
      field(16, "PreviousFailed", &Service::has_previous_failed),
      field(18, "Rollout", &Service::rollout), field(19, "StoppedBy", &Service::stopped_by),
      field(20, "Skipped", &Service::is_skipped),
      field(21, "SpecFailed", &Service::has_spec_failed),
      field(22, "FailedMoveVersion", &Service::failed_move_version, since(12)),
      field(23, "DataRule", &Service::data_rule, since(13)),
      field(24, "SlotVersions", &Service::slot_versions, since(13)),
      field(25, "StartedVersion", &Service::started_version, since(13)),
      field(26, "AwaitedPin", &Service::awaited_pin, since(13)));
  bool operator==(const Service&) const = default;
};

// The ports in host mode, which each task publishes on its node.
inline std::vector<PublishedPort> host_ports_of(const ServiceSpec& spec) {
  std::vector<PublishedPort> ports;
  if (spec.endpoint) ports = spec.endpoint->ports;
  std::erase_if(ports, [](const PublishedPort& port) { return port.mode != PublishMode::kHost; });
  return ports;
}

inline bool is_in_state(const Service& service, UpdateState update) {
  return service.update_status && service.update_status->state == update;
}
inline bool is_update_in_progress(const Service& service) {
  return is_in_state(service, UpdateState::kUpdating) ||
         is_in_state(service, UpdateState::kRollbackStarted);
}
inline bool is_update_paused(const Service& service) {
  return is_in_state(service, UpdateState::kPaused) ||
         is_in_state(service, UpdateState::kRollbackPaused);
}

// Returns true if a release judges the service's update, and decides what follows from a failure.
inline bool is_rolling_out(const Service& service) {
  return service.rollout && !is_settled(service.rollout->stage);
}

// Returns null if the slot has no other version than that of its service.
inline const SlotVersion* version_of_slot(const Service& service, const SlotName& slot) {
  for (const SlotVersion& version : service.slot_versions) {
    for (const SlotName& one : version.slots) {
      if (one == slot) return &version;
    }
  }
  return nullptr;
}

inline bool awaits_pin(const Service& service) {
  return service.awaited_pin && service.awaited_pin->image == service.spec.task->container.image;
}

// Returns true if the service is to run no tasks for now.
inline bool is_suspended(const Service& service) {
  return service.stopped_by != StoppedBy::kNobody || service.is_skipped;
}

// Returns true if the service has no replicas. Its tasks are then only history.
inline bool is_scaled_to_zero(const Service& service) {
  return service.spec.mode.replicated && service.spec.mode.replicated->replicas.value_or(1) == 0;
}

inline bool is_one_off(const TaskSpec& spec) {
  return spec.container.labels.contains(kOneOffLabel);
}

// Returns the number of slots; 1 stands for those of a global service.
inline uint64_t slot_count_of(const ServiceMode& mode) {
  if (mode.replicated) return mode.replicated->replicas.value_or(1);
  if (!mode.replicated_job) return 1;
  return mode.replicated_job->total_completions.value_or(
      mode.replicated_job->max_concurrent.value_or(1));
}

inline bool same_mode(const ServiceMode& a, const ServiceMode& b) {
  return a.replicated.has_value() == b.replicated.has_value() &&
         a.global.has_value() == b.global.has_value() &&
         a.replicated_job.has_value() == b.replicated_job.has_value() &&
         a.global_job.has_value() == b.global_job.has_value();
}

}  // namespace es
