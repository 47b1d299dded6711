#include "core/volumes/mount_index.h"

#include "core/state/volume_bindings.h"

namespace es::volumes {

using state::Ref;

const MountIndex::CopiesBySlot& MountIndex::bound_copies_on(NodeId node) {
  const auto [known, is_new] = bound_.try_emplace(node);
  if (!is_new) return known->second;
  for (const Ref<VolumeCopy>& copy : draft_.copies_on(node)) {
    if (copy->state != CopyState::kBound) continue;
    for (const VolumeClaim& claim : copy->claims)
      known->second.emplace(std::pair(claim.service, claim.slot), copy->id);
  }
  return known->second;
}

std::vector<Ref<Service>> MountIndex::services_naming(const std::string& volume) {
  if (!services_) {
    services_.emplace();
    for (const Ref<Service>& service : draft_.services()) {
      for (const Mount& mount : service->spec.task->container.mounts) {
        if (mount.is_volume()) services_->emplace(mount.source, service);
      }
    }
  }
  std::vector<Ref<Service>> found;
  for (auto [one, end] = services_->equal_range(volume); one != end; ++one)
    found.push_back(one->second);
  return found;
}

std::vector<Ref<Service>> MountIndex::services_of(const VolumeCopy& copy) {
  std::vector<Ref<Service>> found = services_naming(copy.name);
  for (const VolumeClaim& claim : copy.claims) {
    if (Ref<Service> service = draft_.service_by_name(claim.service))
      found.push_back(std::move(service));
  }
  return found;
}

std::set<VolumeCopyId> MountIndex::neighbours_of(const Ref<VolumeCopy>& copy) {
  std::set<VolumeCopyId> found;
  const CopiesBySlot& bound = bound_copies_on(copy->node_id);
  for (const VolumeClaim& claim : live_claims(draft_, {copy})) {
    for (auto [one, end] = bound.equal_range({claim.service, claim.slot}); one != end; ++one)
      found.insert(one->second);
  }
  // The tasks of a job claim no volumes, but its next run needs all of them on one node.
  for (const Ref<Service>& service : services_naming(copy->name)) {
    if (!service->spec.mode.replicated_job) continue;
    for (const Mount& mount : service->spec.task->container.mounts) {
      const Ref<VolumeCopy> other =
          mount.is_volume() ? state::copy_on(draft_, mount.source, copy->node_id) : nullptr;
      if (other && other->state == CopyState::kBound && !other->has_options)
        found.insert(other->id);
    }
  }
  return found;
}

VolumeCopies MountIndex::group_of(const Ref<VolumeCopy>& copy) {
  VolumeCopies group{copy};
  std::set<VolumeCopyId> known{copy->id};
  for (size_t i = 0; i < group.size() && group.size() <= kMaxVolumesPerPass; ++i) {
    for (const VolumeCopyId id : neighbours_of(group[i])) {
      if (known.insert(id).second) group.push_back(draft_.find<VolumeCopy>(id));
    }
  }
  return group;
}

}  // namespace es::volumes
