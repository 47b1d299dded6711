#include "services/api/documents/volume_copy_document.h"

#include "core/state/volume_bindings.h"

namespace es::api {

schema::VolumeOverview volume_overview(const state::Tables& tables, const VolumeCopy& copy) {
  const state::Draft draft(tables);
  schema::VolumeOverview out;
  out.name = copy.name;
  out.node_id = copy.node_id;
  out.node = state::hostname_of(draft, copy);
  out.state = copy.state;
  out.exists = copy.exists;
  out.is_former_mirror = copy.is_former_mirror();
  out.is_set_aside = copy.is_set_aside();
  out.is_absent = copy.is_absent;
  if (copy.is_mirrored()) {
    out.max_age_s = copy.mirror->max_age.ns / seconds(1).ns;
    out.freeze_timeout_s = static_cast<double>(copy.mirror->freeze_timeout.ns) / 1e9;
    for (const VolumeMirror& one : copy.mirrors) {
      if (one.is_discarded) continue;
      out.mirrors.push_back(
          {one.id, one.node_id, state::hostname_of(draft, one.node_id), one.is_complete});
    }
  }
  if (copy.move) {
    out.moving_to = state::hostname_of(draft, copy.move->to);
    out.move_phase = copy.move->phase;
  } else if (!copy.move_error.empty()) {
    out.move_error = copy.move_error;
  }
  return out;
}

}  // namespace es::api
