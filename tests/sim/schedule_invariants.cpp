#include "tests/sim/schedule_invariants.h"

#include <set>
#include <variant>

#include "core/model/job_schedule.h"

namespace es::sim {

std::string ScheduleInvariants::check(const std::vector<state::Event>& events) {
  for (const state::Event& event : events) {
    const auto* job = std::get_if<state::Altered<Service>>(&event);
    if (job == nullptr || !job->before || !job->after || !schedule_of(job->after->spec)) continue;
    if (std::string what = check_start(*job->before, *job->after); !what.empty())
      return "job " + job->after->spec.name + " " + what;
  }
  return {};
}

std::string ScheduleInvariants::check_start(const Service& before, const Service& after) {
  const JobStatus& old_status = *before.job_status;
  const JobStatus& status = *after.job_status;
  // A snapshot can bring several changes at once, and `service run` has no due time.
  if (status.iteration.index != old_status.iteration.index + 1 || status.handled.empty() ||
      old_status.handled.empty() || status.handled == old_status.handled)
    return {};
  const WallTime due = status.handled.back().last;
  if (schedule_of(after.spec)->latest(status.last_execution) != due) return {};
  if (due < kMinScheduleTime) return "ran although the clock was not set";
  const auto known = iterations_.emplace(std::pair(after.id, due), status.iteration.index).first;
  const bool may_have_forgotten = old_status.handled.size() == JobStatus::kMaxHandled;
  if (known->second == status.iteration.index || may_have_forgotten) return {};
  return "ran twice for one due time";
}

std::string job_with_overlapping_runs(const state::Tables& tables) {
  for (const auto& [id, service] : tables.rows<Service>()) {
    const auto schedule = schedule_of(service->spec);
    if (!schedule || schedule->concurrency == Concurrency::kReplace) continue;
    std::set<uint64_t> running;
    for (const auto& task : tables.tasks_of_service(id)) {
      if (task->status.state == TaskState::kRunning && task->desired_state <= TaskState::kComplete)
        running.insert(task->job_iteration.value_or(0));
    }
    if (running.size() > 1) return service->spec.name;
  }
  return {};
}

}  // namespace es::sim
