#pragma once
// A copy of a volume as the tables know it, for `volume ls`, `volume move` and `status`.

#include "core/state/tables.h"
#include "services/json/json.h"

namespace es::api {

// Has Name, NodeID, Node (its host name), State and Exists. Where they apply, also MaxAgeSeconds and
// FreezeTimeoutSeconds, Mirrors (each with ID, NodeID, Node and Complete), MovingTo and MovePhase,
// and MoveError.
json::Json volume_copy_document(const state::Tables& tables, const VolumeCopy& copy);

}  // namespace es::api
