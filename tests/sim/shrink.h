#pragma once
// Shrink: reduces the faults and the workload of a failing seed as long as it still fails with the
// same kind of violation.

#include "tests/sim/simulation.h"

namespace es::sim {

// Whether two violations have the same words, apart from numbers and names.
bool same_kind(const std::string& a, const std::string& b);

// Pre: the plan failed with `failed`. Runs at most `max_runs` simulations.
SimulationPlan shrink(SimulationPlan plan, const SimulationResult& failed, int max_runs);

}  // namespace es::sim
