#pragma once
// Says which tasks of a release would find no room, for `stack deploy --dry-run`. It places them as
// the scheduler would, and counts on the moves that make room.

#include <string>
#include <vector>

#include "core/state/draft.h"
#include "core/state/liveness.h"

namespace es::scheduler {

struct Misfit {
  std::string service;
  size_t task_count = 0;
  std::string reason;  // "it reserves 2GiB of memory, but pi-1 has 512MiB free"
};

// `draft` has the networks of the release, but not its services. The result has one entry for each
// service with such tasks. Tasks that wait for anything else, such as a node that is down, are not in it.
std::vector<Misfit> forecast_misfits(state::Draft draft, const state::Liveness& liveness,
                                     const StackRelease& release);

}  // namespace es::scheduler
