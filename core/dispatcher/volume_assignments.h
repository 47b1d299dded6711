#pragma once
// What a node must do with its volumes and mirrors, according to the tables.

#include "core/state/tables.h"
#include "core/wire/session.h"

namespace es::dispatcher {

wire::VolumeAssignments volume_assignments(const state::Tables& tables, NodeId node);

}  // namespace es::dispatcher
