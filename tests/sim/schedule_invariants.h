#pragma once
// ScheduleInvariants: a scheduled job starts no run without a clock, and at most one for each
// due time. Its runs do not overlap.

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/state/event.h"
#include "core/state/tables.h"

namespace es::sim {

class ScheduleInvariants {
 public:
  // Call it with each manager's changes of its tables. Returns the violation; empty: none.
  std::string check(const std::vector<state::Event>& events);

 private:
  std::string check_start(const Service& before, const Service& after);

  std::map<std::pair<ServiceId, WallTime>, uint64_t> iterations_;  // by job and due time
};

// Returns the name of a scheduled job with running tasks of two runs; empty: there is none.
std::string job_with_overlapping_runs(const state::Tables& tables);

}  // namespace es::sim
