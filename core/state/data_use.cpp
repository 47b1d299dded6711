#include "core/state/data_use.h"

#include <algorithm>
#include <set>

#include "core/base/text.h"
#include "core/model/task_volumes.h"
#include "core/state/new_task.h"
#include "core/state/volume_bindings.h"

namespace es::state {
namespace {

// Returns the service whose next task in some slot would get this anonymous volume; null if there is none.
Ref<Service> service_of_kept_volume(const Draft& draft, const std::string& name) {
  const std::optional<KeptVolumeOwner> owner = owner_of_kept_volume(name);
  Ref<Service> service = owner ? draft.service(owner->service) : nullptr;
  if (!service || owner->slot > std::max<uint64_t>(slot_count_of(service->spec.mode), 1))
    return nullptr;
  Task task = new_task_of(*service, {}, {});
  task.slot = owner->slot;
  return may_get_kept_volume(task, name) ? service : nullptr;
}

// A source with placeholders has no fixed name, so the claim of a slot stands for it.
bool may_mount(const Service& service, const Mount& mount, const VolumeCopy& copy) {
  if (copy.is_host_path() != (mount.type == MountType::kBind)) return false;
  const size_t placeholder = mount.source.find("{{");
  if (placeholder == std::string::npos)
    return (copy.is_host_path() ? normalized_path(mount.source) : mount.source) == copy.name;
  return copy.name.starts_with(std::string_view(mount.source).substr(0, placeholder)) &&
         std::ranges::count(copy.claims, service.spec.name, &VolumeClaim::service) > 0;
}

bool is_mounted(const Draft& draft, const VolumeCopy& copy) {
  return std::ranges::any_of(draft.services(), [&](const Ref<Service>& service) {
    return std::ranges::any_of(service->spec.task->container.mounts,
                               [&](const Mount& one) { return may_mount(*service, one, copy); });
  });
}

// Returns the sources and the targets by which the labels of the service may mean the copy.
std::vector<std::string> names_in(const Service& service, const VolumeCopy& copy) {
  std::vector<std::string> names;
  if (const auto owner = owner_of_kept_volume(copy.name); owner && owner->service == service.id)
    names = {copy.name, copy.traits.target};
  const std::string prefix = label_value(service.spec.labels, kStackLabel) + "_";
  for (const Mount& mount : service.spec.task->container.mounts) {
    if (!may_mount(service, mount, copy)) continue;
    names.insert(names.end(), {copy.name, normalized_path(mount.target)});
    if (copy.name.starts_with(prefix)) names.push_back(copy.name.substr(prefix.size()));
  }
  return names;
}

}  // namespace

VolumeNames::VolumeNames(const Draft& draft) {
  for (const Ref<Service>& service : draft.services()) {
    for (const Mount& mount : service->spec.task->container.mounts) {
      if (mount.is_volume() && !mount.source.empty())
        services_.emplace(mount.source, service->spec.name);
    }
  }
}

std::string VolumeNames::service_of(const Draft& draft, const std::string& name) const {
  if (const auto found = services_.find(name); found != services_.end()) return found->second;
  const Ref<Service> owner = service_of_kept_volume(draft, name);
  return owner ? owner->spec.name : std::string();
}

std::string VolumeNames::service_of(const Draft& draft, const VolumeCopy& copy) const {
  if (std::string named = service_of(draft, copy.name); !named.empty()) return named;
  for (const VolumeClaim& claim : copy.claims) {
    const Ref<Service> service = draft.service_by_name(claim.service);
    if (service && std::ranges::any_of(service->spec.task->container.mounts, [&](const Mount& one) {
          return may_mount(*service, one, copy);
        }))
      return claim.service;
  }
  return {};
}

std::optional<bool> backup_choice(const Draft& draft, const VolumeCopy& copy) {
  std::optional<bool> choice = copy.traits.backup;
  for (const Ref<Service>& service : draft.services()) {
    const auto label = service->spec.labels.find(kBackupLabel);
    if (label == service->spec.labels.end()) continue;
    const std::vector<std::string> names = names_in(*service, copy);
    for (const std::string_view entry : split_nonempty(label->second, ',')) {
      const std::string what(trimmed(entry.substr(0, entry.rfind('='))));
      if (std::ranges::count(names, what.starts_with('/') ? normalized_path(what) : what) > 0)
        choice = choice.value_or(false) || trimmed(entry).ends_with("=true");
    }
  }
  return choice;
}

std::string why_not_saved(const Draft& draft, const VolumeCopy& copy) {
  if (copy.is_old_copy() || copy.state == CopyState::kAbandoned) return "it is an old copy";
  if (copy.traits.is_nfs) return "it is on NFS";
  if (copy.state == CopyState::kExempt) return "it is a cache, or no container has written to it";
  if (copy.is_host_path() && is_system_path(copy.name)) return "it belongs to the system";
  if (copy.is_host_path() && !is_mounted(draft, copy)) return "no service mounts it";
  if (backup_choice(draft, copy) == false)
    return "the label " + std::string(kBackupLabel) + " says so";
  if (copy.state == CopyState::kUnbound && owner_of_kept_volume(copy.name)) {
    const Ref<Service> service = service_of_kept_volume(draft, copy.name);
    if (!service || !has_anonymous_data(*service))
      return "it is anonymous, and not of a service with Compose's defaults and one replica";
  }
  return {};
}

bool is_in_last_backup(const Draft& draft, const VolumeCopy& copy) {
  const Ref<Cluster> cluster = draft.cluster();
  if (!cluster || !cluster->backup || !cluster->backup->last_success) return false;
  const BackupRun& run = *cluster->backup->last_success;
  if (copy.has_options) return std::ranges::count(run.directories, copy.id) > 0;
  return cluster->backup->spec.has_volumes && why_not_saved(draft, copy).empty() &&
         copy.meta.created_at + run.duration <= run.ended_at;
}

std::vector<Ref<VolumeCopy>> own_copies_of_stack(const Draft& draft, const std::string& stack) {
  std::set<std::string> own;
  std::set<std::string> foreign;
  for (const Ref<VolumeCopy>& copy : draft.all<VolumeCopy>()) {
    if (copy->is_host_path()) continue;
    const auto owner = owner_of_kept_volume(copy->name);
    if (copy->traits.stack == stack && !copy->is_external)
      own.insert(copy->is_old_copy() ? copy->set_aside->original_name : copy->name);
    for (const Ref<Service>& service : draft.services()) {
      const bool is_member = label_value(service->spec.labels, kStackLabel) == stack;
      if (is_member && owner && owner->service == service->id) own.insert(copy->name);
      for (const Mount& mount : service->spec.task->container.mounts) {
        if (!may_mount(*service, mount, *copy)) continue;
        const bool defines = is_member && label_value(mount.volume.labels, kStackLabel) == stack;
        (defines ? own : foreign).insert(copy->name);
      }
    }
  }
  std::vector<Ref<VolumeCopy>> copies = draft.all<VolumeCopy>();
  std::erase_if(copies, [&](const Ref<VolumeCopy>& copy) {
    const std::string& name = copy->is_old_copy() ? copy->set_aside->original_name : copy->name;
    return copy->is_old_copy(SetAsideReason::kDisplaced) || !own.contains(name) ||
           foreign.contains(name) || foreign.contains(copy->name);
  });
  return copies;
}

std::optional<ServiceId> former_owner_of_data(const Draft& draft, const std::string& service) {
  std::optional<ServiceId> newest;
  uint64_t newest_index = 0;
  for (const Ref<VolumeCopy>& copy : draft.all<VolumeCopy>()) {
    const std::optional<KeptVolumeOwner> owner = owner_of_kept_volume(copy->name);
    if (!owner || copy->state != CopyState::kBound || copy->meta.created_index < newest_index ||
        !std::ranges::contains(copy->claims, service, &VolumeClaim::service) ||
        draft.service(owner->service))
      continue;
    newest = owner->service;
    newest_index = copy->meta.created_index;
  }
  return newest;
}

}  // namespace es::state
