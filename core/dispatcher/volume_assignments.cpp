#include "core/dispatcher/volume_assignments.h"

#include <algorithm>

#include "core/state/volume_bindings.h"

namespace es::dispatcher {

namespace {

wire::LeaseAssignment lease_of(const VolumeCopy& copy) {
  const VolumeFailover& failover = copy.failover;
  wire::LeaseAssignment lease{copy.name, copy.created_at, failover.epoch, failover.mirror};
  const auto mirror = std::ranges::find(copy.mirrors, failover.mirror, &VolumeMirror::id);
  if (mirror != copy.mirrors.end()) lease.node = mirror->node_id;
  lease.max_age = copy.mirror.value_or(MirrorSettings()).max_age;
  lease.is_armed = failover.state == FailoverState::kArmed;
  return lease;
}

}  // namespace

bool sends_record(const VolumeCopy& copy) {
  return (copy.state == CopyState::kBound || copy.state == CopyState::kUnbound) && copy.exists() &&
         !copy.is_host_path() && !copy.is_old_copy() && (copy.lineage.data == 0 || copy.mirror);
}

wire::VolumeAssignments volume_assignments(const state::Tables& tables, NodeId node,
                                           const state::VolumeNames& names) {
  wire::VolumeAssignments all;
  const state::Draft draft(tables);
  for (const auto& copy : tables.copies_mirrored_on(node)) {
    for (const VolumeMirror& mirror : copy->mirrors) {
      if (mirror.node_id != node) continue;
      all.incoming.push_back({mirror.id, copy->node_id, copy->name, mirror.is_discarded});
      if (copy->failover.state != FailoverState::kArmed || copy->failover.mirror != mirror.id)
        continue;
      all.incoming.back().armed_epoch = copy->failover.epoch;
      all.incoming.back().settings = copy->mirror.value_or(MirrorSettings());
    }
  }
  for (const auto& copy : tables.copies_on(node)) {
    if (copy->is_host_path() && copy->exists() && !copy->is_old_copy())
      all.bound_paths.push_back(copy->name);
    if (copy->state == CopyState::kAbandoned) {
      const bool has_moved =
          std::ranges::count(all.incoming, demoted_id(*copy), &wire::IncomingMirror::id) > 0;
      all.volumes.push_back({copy->name, state::unused_set_aside_name(tables, *copy),
                             has_moved || copy->demotion ? demoted_id(*copy) : VolumeMirrorId(),
                             copy->set_aside.value_or(SetAside{.original_name = copy->name}),
                             copy->demotion ? copy->demotion->digest : ""});
      continue;
    }
    if (!copy->promoted_from.empty()) {
      all.incoming.push_back(
          {copy->promoted_from, {}, copy->name, false, copy->created_at, copy->leased_epoch});
      continue;
    }
    if (std::string service = copy->is_host_path() ? "" : names.service_of(draft, *copy);
        !service.empty())
      all.named[copy->name] = std::move(service);
    if (sends_record(*copy))
      all.records.push_back({copy->name, copy->created_at, record_of(*copy)});
    if (!copy->replacement.empty()) all.replacements[copy->name] = copy->replacement;
    if (copy->is_discarded()) all.discarded[copy->name] = to_string(copy->discard_reason);
    if (copy->failover.epoch != 0) all.leases.push_back(lease_of(*copy));
    for (const VolumeMirror& mirror : copy->mirrors) {
      const bool is_target = copy->move && copy->move->to == mirror.node_id;
      if (mirror.is_discarded || mirror.has_disk_fault || !(is_target || copy->is_mirrored()))
        continue;
      all.outgoing.push_back({mirror.id, mirror.node_id, copy->name, copy->created_at,
                              copy->mirror.value_or(MirrorSettings()),
                              is_target ? copy->move : std::nullopt, copy->group});
    }
  }
  return all;
}

}  // namespace es::dispatcher
