#pragma once
// The volumes of a task, as far as its specification shows them.

#include <vector>

#include "core/model/host_path.h"
#include "core/model/placeholders.h"
#include "core/model/service.h"
#include "core/model/task.h"
#include "core/model/volume.h"

namespace es {

bool mounts_named_volume(const TaskSpec& spec);
// Returns true if a volume or a host path may tie the task to a node.
bool mounts_data(const TaskSpec& spec);
// Returns true if the anonymous volumes of the task pass to its successor, as with Compose.
bool keeps_anonymous_volumes(const Task& task);
// Returns the text with which the names of the task's anonymous volumes begin.
std::string anonymous_volume_prefix(const Task& task);
// Returns the name of the anonymous volume that the slot keeps at this path. It stays the same if other
// mounts come or go.
std::string kept_volume(const Task& task, const std::string& target);
// Returns true if the name is that of an anonymous volume which a container of the task would get. Only
// the node knows the volumes of the image, so the specification can only rule a name out.
bool may_get_kept_volume(const Task& task, const std::string& name);
// Returns true if a Compose file without `defaults: swarm` has made the specification.
bool has_compose_defaults(const TaskSpec& spec);

// Returns the data that all tasks of this specification name, and of which each node has its own: host
// paths, and volumes, which count as written. The files of the system hold no data.
std::vector<BindSource> node_local_data(const TaskSpec& spec);

// Returns the volumes that the mounts name, in their order, with the values of their placeholders.
// Returns none if a placeholder has no value; such a task cannot start.
std::vector<Volume> named_volumes_of(const TaskSpec& spec, const PlaceholderValues& values);

// Returns true if a task of this specification may be stateful (see Storage). Each writable bind
// mount counts, because it may be a directory; the volumes of the image do not.
bool may_be_stateful(const TaskSpec& spec);

// What the task's node has reported; before that, may_be_stateful().
bool is_stateful(const Task& task);

// Returns how the record of a copy names the task. See CopyUser.
inline CopyUser copy_user_of(const Task& task) {
  if (is_one_off(*task.spec)) return {};
  return {{task.service_name, task.job_iteration ? 0 : task.slot},
          image_hash(task.spec->container.image)};
}

// Returns a text that changes with the image, and with `service update --force`.
inline std::string version_mark(const TaskSpec& spec) {
  return std::to_string(image_hash(spec.container.image)) + "/" + std::to_string(spec.force_update);
}

}  // namespace es
