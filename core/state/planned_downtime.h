#pragma once
// The time for which a node is expected to be away.

#include "core/model/reboot.h"
#include "core/model/upgrade.h"
#include "core/state/draft.h"

namespace es::state {

// Returns for how long the node keeps its volumes and their tasks while it is down, because it
// reboots on command or for a new system; 0 if it does neither.
inline Duration planned_downtime(const Draft& draft, const Node& node) {
  if (node.description.upgrade.is_rebooting) return kMaxSystemTrialTime;
  const auto cluster = draft.cluster();
  return cluster && cluster->reboot.rebooting_node() == node.id ? kRebootTimeout : Duration();
}

}  // namespace es::state
