#pragma once
// Slots whose task has finished, or has failed for good. A deploy and `stack start` give them a new
// task, as `docker compose up` does. The slots of jobs do not count.

#include "core/state/draft.h"

namespace es::orchestrator {

// Returns false for a step, which has its own rules, for a service that the files do not name, and
// for a rollback: an old migration may refuse newer data.
inline bool starts_if_ended(const StackRelease& release, const ServicePlan& plan) {
  return !plan.is_step && !plan.is_orphan && release.restored_number == 0;
}

bool has_ended_slots(const state::Draft& draft, const Service& service);

// Makes the control loop fill these slots, with a new count of restart attempts. The tasks of other
// slots stay.
void start_ended_slots(state::Draft& draft, const Service& service);

}  // namespace es::orchestrator
