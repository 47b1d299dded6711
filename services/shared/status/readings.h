#pragma once
// Combines what the tables know with what the nodes have answered just now.

#include <map>
#include <string>

#include "services/shared/schema/overview.h"

namespace es::status {

// The response to GET /edgeswarm/v1/readings: the nodes that have answered, by the text of their ID.
using Readings = std::map<std::string, wire::NodeReadings>;

// Sets the members that describe the newest mirror of the volume.
void add_mirror_state(schema::VolumeOverview& volume, const Readings& readings);

// Replaces the readings of all nodes, and the state of all mirrors.
void add_readings(schema::Overview& overview, const Readings& readings);

// Returns "pi-2, 4s old, failover armed". Pre: add_mirror_state().
inline std::string mirror_text(const schema::VolumeOverview& volume) {
  return volume.mirror.value_or("") + (!volume.is_failover_armed   ? ""
                                       : *volume.is_failover_armed ? ", failover armed"
                                                                   : ", failover not armed");
}

}  // namespace es::status
