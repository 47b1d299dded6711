#pragma once
// Simulation: the run of one seed. A cluster forms, clients change it, boards lose power and links
// break. Then all faults are repaired, and the cluster must converge to the requested state.

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "core/base/time.h"

namespace es::sim {

enum class Load : uint8_t {
  kMixed,       // Clients change everything.
  kStack,       // A small cluster has only the releases of a drawn stack.
  kPlacement,   // Unequal boards have only a stack that hardly fits.
  kChannel,     // A small site gets everything in bundles, by its timers.
  kSuccession,  // Boards die, get spares, and return.
};

// Selects the parts of a seed's run to execute.
struct SimulationPlan {
  uint64_t seed = 1;
  std::optional<std::vector<size_t>> faults;  // by number; nothing: all
  // How long clients act; nothing: until the faults end
  std::optional<Duration> load_time;
  size_t trace_lines = 0;  // how many of the last trace lines to keep
  Load load = Load::kMixed;
};

struct SimulationResult {
  uint64_t trace_hash = 0;
  uint64_t steps = 0;     // events that the nodes handled
  std::string violation;  // empty: all checks passed
  Duration virtual_time;
  std::vector<std::string> faults;  // all faults of the seed
  Duration load_time;               // how long clients acted
  std::deque<std::string> trace;
};

// Every eighth seed ends with the restore of a backup. Returns the first such seed from `seed` on.
constexpr uint64_t kRestoreSeedInterval = 8;
constexpr uint64_t next_restore_seed(uint64_t seed) {
  return (seed + 3) / kRestoreSeedInterval * kRestoreSeedInterval + 4;
}

// Deterministic: the same plan gives the same result on every machine.
SimulationResult run_simulation(const SimulationPlan& plan);

}  // namespace es::sim
