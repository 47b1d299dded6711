#pragma once
// What a node must do with its volumes and mirrors, according to the tables.

#include "core/state/data_use.h"
#include "core/state/tables.h"
#include "core/wire/session.h"

namespace es::dispatcher {

wire::VolumeAssignments volume_assignments(const state::Tables& tables, NodeId node,
                                           const state::VolumeNames& names);

// Returns true if the leader knows something that belongs into the record of the copy.
bool sends_record(const VolumeCopy& copy);

}  // namespace es::dispatcher
