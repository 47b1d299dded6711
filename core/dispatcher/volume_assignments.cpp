#include "core/dispatcher/volume_assignments.h"

#include <algorithm>

#include "core/state/volume_bindings.h"

namespace es::dispatcher {

wire::VolumeAssignments volume_assignments(const state::Tables& tables, NodeId node) {
  wire::VolumeAssignments all;
  for (const auto& copy : tables.copies_mirrored_on(node)) {
    for (const VolumeMirror& mirror : copy->mirrors) {
      if (mirror.node_id == node)
        all.incoming.push_back({mirror.id, copy->node_id, copy->name, mirror.is_discarded});
    }
  }
  for (const auto& copy : tables.copies_on(node)) {
    if (copy->is_host_path() && copy->exists) all.bound_paths.push_back(copy->name);
    if (copy->state == CopyState::kReleased) {
      const bool has_moved =
          std::ranges::count(all.incoming, demoted_id(*copy), &wire::IncomingMirror::id) > 0;
      all.volumes.push_back({copy->name, state::unused_set_aside_name(tables, *copy),
                             has_moved ? demoted_id(*copy) : VolumeMirrorId()});
      continue;
    }
    if (!copy->promoted_from.empty()) {
      all.incoming.push_back({copy->promoted_from, {}, copy->name, false, copy->created_at});
      continue;
    }
    for (const VolumeMirror& mirror : copy->mirrors) {
      const bool is_target = copy->move && copy->move->to == mirror.node_id;
      if (mirror.is_discarded || !(is_target || copy->is_mirrored())) continue;
      all.outgoing.push_back({mirror.id, mirror.node_id, copy->name, copy->created_at,
                              copy->mirror.value_or(MirrorSettings()),
                              is_target ? copy->move : std::nullopt});
    }
  }
  return all;
}

}  // namespace es::dispatcher
