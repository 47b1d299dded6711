#include "core/model/task_volumes.h"

#include <algorithm>

#include "core/base/hash.h"
#include "core/model/health.h"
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

std::string kept_volume(const Task& task, const std::string& target) {
  Hash64 hash;
  hash.add(normalized_path(target));
  return anonymous_volume_prefix(task) + std::to_string(hash.value() >> 24);
}

bool may_get_kept_volume(const Task& task, const std::string& name) {
  if (!keeps_anonymous_volumes(task) || !owner_of_kept_volume(name) ||
      !name.starts_with(anonymous_volume_prefix(task)))
    return false;
  return std::ranges::none_of(task.spec->container.mounts, [&](const Mount& mount) {
    const bool is_anonymous =
        mount.is_volume() && mount.source.empty() && !requested_volume(mount).is_tmpfs();
    return !is_anonymous && kept_volume(task, mount.target) == name;
  });
}

// Files for Swarm set Compose's own labels by hand, so one of ours must be there, too.
bool has_compose_defaults(const TaskSpec& spec) {
  const Labels& labels = spec.container.labels;
  return labels.size() >= 3 && labels.contains(kUnhealthyLabel) && labels.contains(kStackLabel) &&
         labels.contains("com.docker.compose.service");
}

std::vector<BindSource> node_local_data(const TaskSpec& spec) {
  std::vector<BindSource> all =
      has_shared_binds(spec) ? std::vector<BindSource>() : bind_sources(spec);
  std::erase_if(all, [](const BindSource& one) {
    return !HostPath{one.path, HostPathKind::kFile}.holds_data() || one.path.ends_with(".sock");
  });
  for (const Mount& mount : spec.container.mounts) {
    if (names_volume(mount) && mount.source.find("{{") == std::string::npos &&
        is_bindable(requested_volume(mount)))
      all.push_back({mount.source, true});
  }
  return all;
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
