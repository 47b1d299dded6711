#include "core/orchestrator/commands/label_rules.h"

#include <algorithm>
#include <set>
#include <string>

#include "core/model/floating_address.h"
#include "core/model/label_registry.h"
#include "core/model/stack.h"
#include "core/model/task_devices.h"
#include "core/model/task_settings.h"
#include "core/state/constraint.h"

namespace es::orchestrator {

namespace {

// Refuses the settings that another one would leave without effect.
Status check_setting_conflicts(const TaskSpec& task) {
  const Labels& labels = task.container.labels;
  const std::string mode = label_value(labels, kNetworkModeLabel);
  if ((mode == kHostNetwork || mode == kNoNetwork) && !is_attached_to(task, mode))
    return invalid("network mode " + mode + " cannot be combined with networks; remove either");
  const TaskSettings settings = task_settings_of(labels);
  if (settings.ipc != IpcMode::kPrivate && labels.contains(kShmSizeLabel))
    return invalid("with ipc host or none, a task has no /dev/shm of its own; remove the shm-size");
  for (const auto& [name, value] : task.container.sysctls) {
    if (settings.ipc == IpcMode::kHost && !name.starts_with("net.") && name != "kernel.domainname")
      return invalid("with ipc host, sysctl " + name + " would change the node; remove either");
  }
  // Each list is valid, but together they may not be. Then the shared one has had no effect.
  if (check_task_setting(kSharedDevicesLabel, label_value(labels, kSharedDevicesLabel)).ok() &&
      std::ranges::none_of(settings.devices, &DeviceMapping::is_shared))
    return invalid("a shared device has the same path in the container as another; change one");
  return {};
}

Status check_device_count(const state::Draft& draft, const ServiceSpec& spec) {
  std::set<std::string> names;
  const auto add = [&](const ServiceSpec& one) {
    for (DeviceMapping& device : devices_of(*one.task)) names.insert(std::move(device.host));
  };
  add(spec);
  if (names.empty()) return {};
  for (const state::Ref<Service>& other : draft.services()) {
    if (other->spec.name != spec.name) add(other->spec);
  }
  if (names.size() <= kMaxDeviceNames) return {};
  return over_limit("all services together would name " + std::to_string(names.size()) +
                    " devices; the limit is " + std::to_string(kMaxDeviceNames));
}

Status check_nodes_know(const state::Draft& draft, const TaskSpec& task, uint32_t level) {
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (node->feature_level >= level || node->spec.availability == NodeAvailability::kDrain ||
        !state::meets_constraints(task.placement.constraints, *node))
      continue;
    return precondition(
        "node " + node->description.hostname +
        " runs an older version of edgeswarm; update it before you use this feature, "
        "or exclude it with a constraint");
  }
  return {};
}

}  // namespace

Status check_service_labels(const state::Draft& draft, const ServiceSpec& spec,
                            const ServiceSpec* stored) {
  const ServiceSpec none;
  const ServiceSpec& before = stored != nullptr ? *stored : none;
  const ContainerSpec& container = spec.task->container;
  const Labels& stored_labels = before.task->container.labels;
  ES_CHECK(check_labels(LabelPlace::kService, spec.labels, before.labels));
  ES_CHECK(check_labels(LabelPlace::kContainer, container.labels, stored_labels));
  Labels of_volumes;
  for (const Mount& mount : before.task->container.mounts)
    of_volumes.insert(mount.volume.labels.begin(), mount.volume.labels.end());
  for (const Mount& mount : container.mounts)
    ES_CHECK(check_labels(LabelPlace::kVolume, mount.volume.labels, of_volumes));
  if (spec.labels.contains(kFollowLabel) && (spec.mode.replicated_job || spec.mode.global_job))
    return invalid("the floating address cannot follow a job; remove the label " +
                   std::string(kFollowLabel));
  if (spec.task == before.task) return {};
  ES_CHECK(check_setting_conflicts(*spec.task));
  ES_CHECK(check_device_count(draft, spec));
  // If an older node has joined since, the scheduler avoids it.
  const uint32_t level = feature_level_of(LabelPlace::kContainer, container.labels);
  if (level <= feature_level_of(LabelPlace::kContainer, stored_labels)) return {};
  return check_nodes_know(draft, *spec.task, level);
}

Status check_only_follower(const state::Draft& draft, const ServiceSpec& spec,
                           const std::set<std::string>& leaving) {
  if (!spec.labels.contains(kFollowLabel)) return {};
  for (const state::Ref<Service>& other : draft.services()) {
    const std::string& name = other->spec.name;
    if (name == spec.name || leaving.contains(name) || !other->spec.labels.contains(kFollowLabel))
      continue;
    return precondition("the floating address can follow only one service, and " + name +
                        " asks for it, too; remove the label " + kFollowLabel +
                        " from one of them");
  }
  return {};
}

}  // namespace es::orchestrator
