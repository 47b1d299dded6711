#include "services/api/documents/volume_copy_document.h"

#include "core/state/volume_bindings.h"

namespace es::api {

json::Json volume_copy_document(const state::Tables& tables, const VolumeCopy& copy) {
  const state::Draft draft(tables);
  json::Json out;
  out["Name"] = copy.name;
  out["NodeID"] = copy.node_id.to_string();
  out["Node"] = state::hostname_of(draft, copy);
  out["State"] = std::string(to_string(copy.state));
  out["Exists"] = copy.exists;
  if (copy.is_former_mirror()) out["FormerMirror"] = true;
  if (copy.is_mirrored()) {
    out["MaxAgeSeconds"] = copy.mirror->max_age.ns / seconds(1).ns;
    out["FreezeTimeoutSeconds"] = static_cast<double>(copy.mirror->freeze_timeout.ns) / 1e9;
    for (const VolumeMirror& mirror : copy.mirrors) {
      if (mirror.is_discarded) continue;
      json::Json& one = out["Mirrors"].emplace_back();
      one["ID"] = mirror.id.to_string();
      one["NodeID"] = mirror.node_id.to_string();
      one["Node"] = state::hostname_of(draft, mirror.node_id);
      one["Complete"] = mirror.is_complete;
    }
  }
  if (copy.move) {
    out["MovingTo"] = state::hostname_of(draft, copy.move->to);
    out["MovePhase"] = std::string(to_string(copy.move->phase));
  } else if (!copy.move_error.empty()) {
    out["MoveError"] = copy.move_error;
  }
  return out;
}

}  // namespace es::api
