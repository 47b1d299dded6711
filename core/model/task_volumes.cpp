#include "core/model/task_volumes.h"

#include <algorithm>

#include "core/model/host_path.h"
#include "core/model/stack.h"

namespace es {
namespace {

bool names_volume(const Mount& mount) { return mount.is_volume() && !mount.source.empty(); }

Volume requested_volume(const Mount& mount) {
  return {mount.source, mount.volume.labels, mount.volume.driver.options};
}

}  // namespace

bool mounts_named_volume(const TaskSpec& spec) {
  return std::ranges::any_of(spec.container.mounts, names_volume);
}

bool mounts_data(const TaskSpec& spec) {
  return mounts_named_volume(spec) || (has_bind_sources(spec) && !has_shared_binds(spec));
}

bool keeps_anonymous_volumes(const Task& task) {
  const Labels& labels = task.spec->container.labels;
  return task.job_iteration ? !label_value(labels, kOneOffLabel).empty()
                            : labels.contains(kStackLabel);
}

std::string anonymous_volume_prefix(const Task& task) {
  if (!keeps_anonymous_volumes(task)) return task.id.to_string() + "-";
  if (task.job_iteration) return label_value(task.spec->container.labels, kOneOffLabel);
  return task.service_id.to_string() + "-" + std::to_string(task.slot) + "-";
}

std::vector<Volume> named_volumes_of(const TaskSpec& spec, const PlaceholderValues& values) {
  ContainerSpec container;
  std::ranges::copy_if(spec.container.mounts, std::back_inserter(container.mounts), names_volume);
  std::vector<Volume> volumes;
  if (container.mounts.empty() || !replace_placeholders(container, values).ok()) return volumes;
  for (const Mount& mount : container.mounts) {
    if (names_volume(mount)) volumes.push_back(requested_volume(mount));
  }
  return volumes;
}

bool may_be_stateful(const TaskSpec& spec) {
  return std::ranges::any_of(spec.container.mounts, [](const Mount& mount) {
    if (mount.read_only || mount.type == MountType::kTmpfs) return false;
    return !mount.is_volume() || holds_state(requested_volume(mount));
  });
}

bool is_stateful(const Task& task) {
  const Storage storage = task.status.container.storage;
  return storage == Storage::kUnknown ? may_be_stateful(*task.spec) : storage == Storage::kStateful;
}

}  // namespace es
