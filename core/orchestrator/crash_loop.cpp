#include "core/orchestrator/crash_loop.h"

#include <algorithm>

#include "core/model/restart_policy.h"

namespace es::orchestrator {

namespace {

bool has_crashed(const Task& task) {
  const TaskState state = task.status.state;
  return (state == TaskState::kFailed || state == TaskState::kRejected) &&
         !has_failed_in_outage(task.status);
}

// One crash may be the first of a loop, until the next task has run for clearly longer.
bool may_crash_again(const Slot& slot, WallTime now) {
  const auto crashed = std::find_if(slot.tasks.rbegin(), slot.tasks.rend(),
                                    [](const auto& task) { return has_crashed(*task); });
  if (crashed == slot.tasks.rend()) return false;
  if (crashed == slot.tasks.rbegin()) return true;
  const Meta& meta = (*crashed)->meta;
  const Duration lifetime = meta.updated_at - meta.created_at;
  return lifetime < kStableRunTime &&
         now - meta.updated_at < slot.tasks.back()->start_delay + lifetime * 3 / 2;
}

}  // namespace

uint64_t failures_in_a_row(const Service& service, const Slot& slot) {
  // The leader may resume an older task, so the newest is not always the one that should run.
  auto current = std::find_if(slot.tasks.rbegin(), slot.tasks.rend(), [](const auto& task) {
    return task->desired_state <= TaskState::kComplete;
  });
  if (current == slot.tasks.rend()) current = slot.tasks.rbegin();
  const Task& task = **current;
  if (task.spec != service.spec.task || task.desired_state == TaskState::kRemove) return 0;
  if (has_crashed(task)) return task.status.restarts.failure_streak + 1;
  if (is_terminal(task.status.state)) return 0;
  // The streak also grows with failures that are not the task's fault.
  const auto before = std::next(current);
  const bool follows_outage =
      before != slot.tasks.rend() && has_failed_in_outage((*before)->status);
  return follows_outage ? 0 : task.status.restarts.failure_streak;
}

std::optional<RecurringCrash> recurring_crash(const Service& service, const Slot& slot,
                                              WallTime now) {
  constexpr int64_t kMinCrashes = 3;
  if (is_job(service) || slot.tasks.back()->desired_state > TaskState::kComplete)
    return std::nullopt;
  std::vector<state::Ref<Task>> crashed;
  for (const state::Ref<Task>& task : slot.tasks) {
    const Meta& meta = task->meta;
    if (task->status.state == TaskState::kComplete) crashed.clear();
    if (!has_crashed(*task) || task->spec != service.spec.task ||
        now - meta.updated_at >= hours(24))
      continue;
    if (task->status.restarts.failure_streak == 0 ||
        meta.updated_at - meta.created_at >= kStableRunTime)
      crashed.push_back(task);
  }
  if (std::ssize(crashed) < kMinCrashes) return std::nullopt;
  const WallTime last_at = crashed.back()->meta.updated_at;
  const Duration interval =
      (last_at - crashed.front()->meta.updated_at) / (std::ssize(crashed) - 1);
  if (now - last_at >= interval * 3) return std::nullopt;
  return RecurringCrash{interval, crashed.back()};
}

bool is_crashing(const state::Draft& draft, const Service& service, WallTime now) {
  return std::ranges::any_of(
      slots_of(service, draft.tasks_of_service(service.id)), [&](const Slot& slot) {
        const uint64_t failures = failures_in_a_row(service, slot);
        if (failures >= kMinCrashLoopFailures || recurring_crash(service, slot, now)) return true;
        return failures > 0 && may_crash_again(slot, now);
      });
}

}  // namespace es::orchestrator
