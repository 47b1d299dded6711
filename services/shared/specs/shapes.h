#pragma once
// Defines the differences between Docker's JSON and the model's field lists, for each struct
// (services/shared/json/shape.h explains how). Every file that reads or writes model objects as JSON must
// include this one, so that all use the same definitions.

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "core/model/service.h"
#include "core/model/task.h"
#include "services/shared/json/read.h"
#include "services/shared/json/write.h"

namespace es::specs {

using json::Json;

// Mount: the options of each type are in a separate object.
struct BindOptionsForm {
  std::optional<MountPropagation> propagation;
  static constexpr auto kFields =
      field_list(field(1, "Propagation", &BindOptionsForm::propagation));
  bool operator==(const BindOptionsForm&) const = default;
};
struct TmpfsOptionsForm {
  int64_t size_bytes = 0;
  uint32_t mode = 0;  // 0: the default
  static constexpr auto kFields = field_list(field(1, "SizeBytes", &TmpfsOptionsForm::size_bytes),
                                             field(2, "Mode", &TmpfsOptionsForm::mode));
  bool operator==(const TmpfsOptionsForm&) const = default;
};
struct MountForm {
  std::string type;
  std::string source;
  std::string target;
  bool read_only = false;
  std::optional<BindOptionsForm> bind;
  std::optional<TmpfsOptionsForm> tmpfs;
  VolumeOptions volume;
  static constexpr auto kFields = field_list(
      field(1, "Type", &MountForm::type), field(2, "Source", &MountForm::source),
      field(3, "Target", &MountForm::target), field(4, "ReadOnly", &MountForm::read_only),
      field(5, "BindOptions", &MountForm::bind), field(6, "TmpfsOptions", &MountForm::tmpfs),
      field(7, "VolumeOptions", &MountForm::volume));
};

// Resources: generic resources are a list of objects with one member each.
struct DiscreteResourceForm {
  std::string kind;
  int64_t value = 0;
  static constexpr auto kFields = field_list(field(1, "Kind", &DiscreteResourceForm::kind),
                                             field(2, "Value", &DiscreteResourceForm::value));
  bool operator==(const DiscreteResourceForm&) const = default;
};
struct GenericResourceForm {
  std::optional<DiscreteResourceForm> discrete;
  static constexpr auto kFields =
      field_list(field(1, "DiscreteResourceSpec", &GenericResourceForm::discrete));
  bool operator==(const GenericResourceForm&) const = default;
};
struct ResourcesForm {
  int64_t cpu_nano = 0;
  int64_t memory_bytes = 0;
  int64_t pids = 0;
  std::vector<GenericResourceForm> generic;
  static constexpr auto kFields = field_list(field(1, "NanoCPUs", &ResourcesForm::cpu_nano),
                                             field(2, "MemoryBytes", &ResourcesForm::memory_bytes),
                                             field(3, "Pids", &ResourcesForm::pids),
                                             field(4, "GenericResources", &ResourcesForm::generic));
};

// Limits and reservations: an empty object differs from a missing one.
struct ResourceRequirementsForm {
  std::optional<Resources> limits;
  std::optional<Resources> reservations;
  static constexpr auto kFields =
      field_list(field(1, "Limits", &ResourceRequirementsForm::limits),
                 field(2, "Reservations", &ResourceRequirementsForm::reservations));
};

// UpdateConfig: the ratio is a fraction, and missing members are zero, even the parallelism.
struct UpdateConfigForm {
  uint64_t parallelism = 0;
  Duration delay;
  FailureAction failure_action = FailureAction::kPause;
  Duration monitor;  // 0: the default
  double max_failure_ratio = 0;
  UpdateOrder order = UpdateOrder::kStopFirst;
  static constexpr auto kFields =
      field_list(field(1, "Parallelism", &UpdateConfigForm::parallelism),
                 field(2, "Delay", &UpdateConfigForm::delay),
                 field(3, "FailureAction", &UpdateConfigForm::failure_action),
                 field(4, "Monitor", &UpdateConfigForm::monitor),
                 field(5, "MaxFailureRatio", &UpdateConfigForm::max_failure_ratio),
                 field(6, "Order", &UpdateConfigForm::order));
};

}  // namespace es::specs

namespace es::json {

template <>
inline constexpr bool kFlat<Meta> = true;
template <>
inline constexpr auto kAlways<Meta> = std::array{"Version", "CreatedAt", "UpdatedAt"};
template <>
inline constexpr auto kHidden<Meta> = std::array{"CreatedIndex"};

template <>
inline constexpr auto kAlways<Version> = std::array{"Index"};

template <>
inline constexpr auto kRefused<specs::BindOptionsForm> =
    std::array{Refused{"NonRecursive", "bind mounts are always recursive"},
               Refused{"CreateMountpoint", "the source of a bind mount must exist"},
               Refused{"ReadOnlyNonRecursive", "not supported yet"},
               Refused{"ReadOnlyForceRecursive", "not supported yet"}};

template <>
inline constexpr auto kRefused<specs::TmpfsOptionsForm> =
    std::array{Refused{"Options", "other tmpfs options are not supported yet"}};

template <>
inline constexpr auto kRefused<VolumeOptions> = std::array{Refused{"Subpath", "not supported yet"}};

// Only for Docker Desktop
template <>
inline constexpr auto kIgnored<specs::MountForm> = std::array{"Consistency"};
template <>
inline constexpr auto kRefused<specs::MountForm> =
    std::array{Refused{"ImageOptions", "image mounts are not supported yet"},
               Refused{"ClusterOptions", "cluster volumes are not supported yet"}};

template <>
struct Shape<Mount> {
  using Form = specs::MountForm;
  static Form to_form(const Mount& mount);
  static Result<Mount> from_form(Form form);
};

template <>
inline constexpr auto kRefused<specs::GenericResourceForm> = std::array{
    Refused{"NamedResourceSpec", "named generic resources are not supported yet; use a number"}};

template <>
struct Shape<Resources> {
  using Form = specs::ResourcesForm;
  static Form to_form(const Resources& resources);
  static Result<Resources> from_form(const Form& form);
};

template <>
inline constexpr auto kRefused<specs::ResourceRequirementsForm> =
    std::array{Refused{"SwapBytes", "swap limits are not supported yet"},
               Refused{"MemorySwappiness", "swappiness is not supported yet"}};

template <>
struct Shape<ResourceRequirements> {
  using Form = specs::ResourceRequirementsForm;
  static Form to_form(const ResourceRequirements& resources);
  static Result<ResourceRequirements> from_form(Form form);
};

template <>
inline constexpr auto kAlways<specs::UpdateConfigForm> =
    std::array{"Parallelism", "FailureAction", "MaxFailureRatio", "Order"};

template <>
struct Shape<UpdateConfig> {
  using Form = specs::UpdateConfigForm;
  static Form to_form(const UpdateConfig& config);
  static Result<UpdateConfig> from_form(Form form);
};

template <>
inline constexpr auto kAlways<Health> = std::array{"Status", "FailingStreak", "Log"};

template <>
inline constexpr auto kAlways<Probe> = std::array{"ExitCode", "Output"};

template <>
inline constexpr auto kAlways<FileTarget> = std::array{"Name", "UID", "GID"};

template <>
inline constexpr auto kAlways<ContainerSpec> = std::array{"Image"};
template <>
inline constexpr auto kHidden<ContainerSpec> = std::array{"Login"};
template <>
inline constexpr auto kRefused<ContainerSpec> = std::array{
    Refused{"Privileges",
            "credential specs are only for Windows; for security options, use the container "
            "label edgeswarm.security-opt"}};

template <>
inline constexpr auto kAlways<RestartPolicy> = std::array{"Condition", "MaxAttempts"};

template <>
inline constexpr auto kHidden<Placement> = std::array{"ImagePlatforms"};

template <>
inline constexpr auto kRefused<NetworkAttachmentConfig> =
    std::array{Refused{"DriverOpts", "network driver options are not supported yet"}};

template <>
inline constexpr auto kAlways<TaskSpec> = std::array{"ContainerSpec", "ForceUpdate"};
template <>
inline constexpr auto kRefused<TaskSpec> =
    std::array{Refused{"PluginSpec", "plugins are not supported"},
               Refused{"NetworkAttachmentSpec", "network attachments are not supported"}};

template <>
inline constexpr auto kAlways<JobStatus> = std::array{"JobIteration"};
template <>
inline constexpr auto kHidden<JobStatus> = std::array{"Idle", "Handled"};

template <>
inline constexpr auto kAlways<UpdateStatus> = std::array{"State"};

template <>
inline constexpr auto kAlways<PublishedPort> = std::array{"Protocol", "TargetPort", "PublishMode"};

template <>
inline constexpr auto kAlways<ServiceSpec> = std::array{"Name", "Labels", "TaskTemplate", "Mode"};

template <>
inline constexpr auto kHidden<Service> =
    std::array{"SpecVersion", "PreviousSpecVersion", "SpecRepeated", "Rollout"};

template <>
inline constexpr auto kAlways<ContainerStatus> = std::array{"ContainerID", "PID", "ExitCode"};
template <>
inline constexpr auto kHidden<ContainerStatus> =
    std::array{"Health", "Storage", "KeptVolumes", "HealthCheck", "DataUnchanged"};

template <>
inline constexpr auto kAlways<TaskStatus> = std::array{"Timestamp", "State"};

template <>
inline constexpr auto kAlways<Task> = std::array{"Spec", "Status", "DesiredState"};
template <>
inline constexpr auto kHidden<Task> =
    std::array{"Suspended",    "SpecHasRun", "SpecVersion",   "ServiceName", "JobIteration",
               "Attempt",      "StartDelay", "ServiceLabels", "Addresses",   "HostPorts",
               "Connectivity", "HomeNodeID", "Replaces",      "WaitsFor",    "ChecksData"};

}  // namespace es::json
