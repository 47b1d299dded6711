#pragma once
// Decides when a job starts its next run (docs/internals/design/tasks.md#scheduled-jobs). A run is
// an iteration. Its start and its due time are one write of the service, so no leader can repeat or
// lose it.

#include "core/base/result.h"
#include "core/model/job_schedule.h"
#include "core/orchestrator/round.h"

namespace es::orchestrator {

// Starts the next iteration if it is due, and returns true then. Wakes the round at the next due
// time; the caller must also call it when the wall clock has jumped. Pre: the tasks of the job are
// reconciled.
bool start_due_run(Round& round, ServiceId id, const JobSchedule& schedule);

// Sets the status of a job whose specification was created, updated or rolled back. That starts a
// run only if there neither is nor was a schedule. `before`: null for a new job.
void on_job_changed(const state::Draft& draft, const Service* before, Service& job, WallTime wall);

// Starts a run now. Errors: kNotFound; kPrecondition if the service is not a job, or if the runs
// would overlap.
Status start_run_now(state::Draft& draft, ServiceId id, WallTime wall);

}  // namespace es::orchestrator
