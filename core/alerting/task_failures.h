#pragma once
// The failures of tasks, as events of the history. The restart policy deals with them, so they are
// no problems, and no receiver of alerts is told (docs/internals/design/operation.md#alerts).

#include <optional>
#include <vector>

#include "core/state/event.h"
#include "core/state/tables.h"
#include "core/wire/problem_history.h"

namespace es::alerting {

constexpr const char* kTaskFailureKind = "task-failure";
constexpr const char* kUncleanStartKind = "unclean-start";

// Returns the event, without an ID, if the change shows that a container has failed. A task that
// its node had to refuse, or has stopped for a reboot, has not failed.
std::optional<wire::ProblemRecord> failure_of(const state::Altered<Task>& change,
                                              const state::Tables& tables);

// Counts `failure` in a record of its service that is at most an hour older, or else appends it. So
// a crash loop has one record. Ignores a failure that lies within such a record.
void count_failure(std::vector<wire::ProblemRecord>& records, wire::ProblemRecord failure);

// Returns the records of `history` in their order, with the failed tasks of `tables` that it lacks.
// The history is saved with a delay, whereas the last tasks of each slot outlast any power cut.
std::vector<wire::ProblemRecord> with_stored_failures(const wire::ProblemHistory& history,
                                                      const state::Tables& tables);

}  // namespace es::alerting
