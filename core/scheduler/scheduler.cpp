#include "core/scheduler/scheduler.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "core/scheduler/round.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"

namespace es::scheduler {

namespace {

using placement::PendingReason, state::Draft, state::Ref, state::TaskGroup;

// A node reports on a new device name within a round trip and a scan.
constexpr Duration kDeviceReportTimeout = seconds(3);

// The node on which the task holds a reservation, whether the spread counts the task there, and
// whether it keeps new tasks away.
std::tuple<NodeId, bool, bool> reservation_of(const Ref<Task>& task) {
  if (!task || !state::holds_reservation(*task)) return {};
  return {task->node_id, task->desired_state <= TaskState::kComplete, task->may_resume()};
}

}  // namespace

void Scheduler::on_event(const state::Event& event) {
  std::visit([&](const auto& altered) { track(altered); }, event);
}

// A service's ports can change without new tasks, and decide which nodes fit.
void Scheduler::track(const state::Altered<Service>& service) {
  if (service.before && service.after &&
      service.before->spec.endpoint != service.after->spec.endpoint)
    needs_resync_ = true;
  if (placement::may_change_kept_room(service)) needs_resync_ = true;
  if (!service.after) return;
  const TaskSpec& spec = *service.after->spec.task;
  if ((names_devices(spec) || has_host_paths(spec)) &&
      !(service.before && service.before->spec.task == service.after->spec.task))
    has_new_names_ = true;
}

void Scheduler::track(const state::Altered<Task>& task) {
  if (reservation_of(task.before) != reservation_of(task.after)) needs_resync_ = true;
  if (task.before && state::needs_node(*task.before))
    shrunk_groups_.insert(state::group_of(*task.before));
}

void Scheduler::resync() {
  needs_resync_ = true;
  reasons_.clear();
}

void Scheduler::run(Draft& draft, const state::Liveness& liveness, Instant now, WallTime wall,
                    const state::Successors& successors, const RoomMoves& moves) {
  failures_.observe(draft, now);
  if (moves != seen_moves_) {
    seen_moves_ = moves;
    needs_resync_ = true;
  }
  draft.each_change([&](const auto& altered) { track(altered); });
  if (std::exchange(seen_liveness_changes_, liveness.changes()) != liveness.changes())
    needs_resync_ = true;
  if (std::exchange(has_new_names_, false)) reports_due_ = now + kDeviceReportTimeout;
  if (now >= reports_due_) {
    reports_due_ = kNever;
    needs_resync_ = true;
  }
  for (const TaskGroup& group : std::exchange(shrunk_groups_, {})) {
    if (!draft.base().waiting_tasks().contains(group)) reasons_.erase(group);
  }

  const PendingQueue queue(draft);
  const std::set<TaskGroup> groups =
      std::exchange(needs_resync_, false) ? queue.groups() : queue.drafted_groups();
  if (groups.empty()) return;
  Round round(draft, liveness, failures_, now, wall, reports_due_ != kNever, moves);
  const std::map<TaskGroup, Ref<Task>> unschedulable =
      round.place_groups(queue, groups, successors);
  for (const TaskGroup& group : groups) {
    if (!unschedulable.contains(group)) reasons_.erase(group);
  }
  // Do this after all placements, so that the next run finds the same reasons.
  for (const auto& [group, task] : unschedulable) {
    const PendingReason why = round.pending_reason(*task);
    const auto known = reasons_.find(group);
    const bool is_new_reason = known == reasons_.end() || known->second != why;
    queue.each(group, [&](const Ref<Task>& waiting) {
      // This task and all after it already have this reason.
      if (!is_new_reason && !draft.writes(waiting->id)) return false;
      round.mark_pending(*waiting, why);
      return true;
    });
    reasons_[group] = why;
  }
}

}  // namespace es::scheduler
