#pragma once
// RestartDecision: what the restart policy decided about a task that ended or cannot stay on its
// node. The draft does not always show it: the reaper may delete the task in the same run.

#include "core/model/task.h"

namespace es::orchestrator {

struct RestartDecision {
  Task task;         // before it was shut down
  TaskId successor;  // empty: the task is not replaced
  // Without a successor: the reason is max_attempts, not the restart condition
  bool out_of_attempts = false;
  bool is_failed_move = false;  // the task was to take over its slot, and the old one stays
};

}  // namespace es::orchestrator
