#include "core/volumes/binding.h"

#include <algorithm>

#include "core/base/hash.h"
#include "core/model/task_settings.h"
#include "core/state/bounds.h"
#include "core/volumes/transitions.h"

namespace es::volumes {
namespace {

using state::Ref;

// The scheduler draws no random numbers. A task creates at most one copy of each name.
VolumeCopyId copy_id(TaskId task, const std::string& name) {
  Hash64 hash;
  hash.add(name);
  return {{task.bits.high ^ hash.value(), task.bits.low ^ hash.value()}};
}

// A task that lacks its source fails, and must be free to try another node.
bool may_tie(const Task& task, const HostPath* found) {
  if (found == nullptr || !found->holds_data()) return false;
  return found->kind != HostPathKind::kMissing ||
         std::ranges::any_of(
             task_settings_of(task.spec->container.labels).created_host_paths,
             [&](const std::string& one) { return normalized_path(one) == found->path; });
}

bool is_external_to(const Task& task, const VolumeCopy& copy) {
  return !copy.traits.stack.empty() &&
         std::ranges::any_of(task.spec->container.mounts, [&](const Mount& mount) {
           return mount.source == copy.name &&
                  label_value(mount.volume.labels, kStackLabel) != copy.traits.stack;
         });
}

}  // namespace

void bind_volumes(state::Draft& draft, const Service& service, const Task& task,
                  const HostPaths& paths) {
  const Ref<Node> node = draft.node(task.node_id);
  if (!node) return;
  const VolumeClaim claim{service.spec.name, task.slot};
  const bool claims = service.spec.mode.replicated.has_value();  // the slots of a job do not return
  for (const std::string& name :
       state::bindable_volumes(draft, task, node->id, node->description)) {
    const std::vector<Ref<VolumeCopy>> copies = draft.copies_named(name);
    const auto own =
        std::ranges::find(copies, node->id, [](const auto& one) { return one->node_id; });
    VolumeCopy copy;
    if (own != copies.end()) {
      copy = **own;
    } else if (state::is_full<VolumeCopy>(draft) ||
               (name.starts_with('/') && !may_tie(task, find_path(paths, name)))) {
      continue;
    } else {
      copy.id = copy_id(task.id, name);
      // This draft may have removed the task's earlier copy, whose directory is gone.
      if (draft.base().rows<VolumeCopy>().contains(copy.id)) ++copy.id.bits.low;
      copy.name = name;
      copy.node_id = node->id;
      copy.has_options = copy.is_host_path();  // it is neither mirrored nor moved
      if (copy.is_host_path() && find_path(paths, name)->kind != HostPathKind::kMissing)
        copy.presence = CopyPresence::kPresent;
    }
    if (copy.state == CopyState::kAbandoned || copy.state == CopyState::kExempt) continue;
    mark_bound(copy, claims ? std::vector{claim} : std::vector<VolumeClaim>());
    // The scheduler has placed the task, so the user has chosen its version.
    if (task.status.state == TaskState::kAssigned && !task.is_held)
      copy.barred_versions.erase(service.spec.name);
    copy.hostname = node->description.hostname;
    copy.is_external = is_external_to(task, copy);
    if (!copy.mirror) {
      for (const Volume& volume : state::volumes_on(draft, task, node->id, node->description)) {
        if (volume.name == name && !copy.mirror) copy.mirror = mirror_settings_of(volume.labels);
      }
    }
    // The volume supervisor fills this in.
    if (!copy.service_mirror && !copy.has_options && mirror_settings_of(service.spec.labels))
      copy.service_mirror.emplace();
    if (own == copies.end() || copy != **own) draft.put(std::move(copy));
  }
}

}  // namespace es::volumes
