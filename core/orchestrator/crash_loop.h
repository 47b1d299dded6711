#pragma once
// What a crash loop is. `status` reports it, and it fails a release that is on trial.

#include <optional>

#include "core/orchestrator/slot.h"

namespace es::orchestrator {

// One early failure may be an accident; a second one in a row is a crash loop.
constexpr uint64_t kMinCrashLoopFailures = 2;

// Returns how often the present version of the service has just failed in a row in this slot. A
// task that its node or a registry has made fail does not count.
uint64_t failures_in_a_row(const Service& service, const Slot& slot);

struct RecurringCrash {
  Duration interval;      // The mean time between two crashes.
  state::Ref<Task> last;  // Never null.
};
// Finds the crash loop of a task that always runs long enough to end its failure streak.
std::optional<RecurringCrash> recurring_crash(const Service& service, const Slot& slot,
                                              WallTime now);

// Returns true if a task of the service is in a crash loop, or has just crashed soon after its start.
bool is_crashing(const state::Draft& draft, const Service& service, WallTime now);

}  // namespace es::orchestrator
