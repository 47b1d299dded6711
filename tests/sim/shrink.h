#pragma once
// Shrink: reduces the faults and the load of a failing seed as long as it still fails with the same
// kind of violation.

#include "tests/sim/storm.h"

namespace es::sim {

// Whether two violations have the same words, apart from numbers and names.
bool same_kind(const std::string& a, const std::string& b);

// Pre: the plan failed with `failed`. Plays at most `max_runs` storms.
StormPlan shrink(StormPlan plan, const StormResult& failed, int max_runs);

}  // namespace es::sim
