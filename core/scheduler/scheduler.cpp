#include "core/scheduler/scheduler.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/text.h"
#include "core/placement/source_check.h"
#include "core/scheduler/node_filter.h"
#include "core/scheduler/pending_queue.h"
#include "core/scheduler/ranking.h"
#include "core/state/device_bindings.h"
#include "core/state/prefetch.h"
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

// First come, first served: tasks from an earlier log entry go first. Successors go before all
// others, because the tasks that they replace have just released their resources. So do tasks
// that return to their devices, or a restart would give these to any task that waits for them.
void sort_by_priority(const Draft& draft, std::vector<Ref<Task>>& tasks,
                      const state::Successors& successors) {
  std::set<TaskId> first;
  for (const Ref<Task>& task : tasks) {
    if (successors.contains({task->service_id, task->id}) ||
        placement::reclaims_devices(draft, *task))
      first.insert(task->id);
  }
  const auto priority = [&](const Ref<Task>& task) {
    return std::tuple(!first.contains(task->id), creation_index(*task), task->service_id,
                      task->slot, task->id);
  };
  std::sort(tasks.begin(), tasks.end(),
            [&](const Ref<Task>& a, const Ref<Task>& b) { return priority(a) < priority(b); });
}

// Round: gives nodes to tasks in one run of the scheduler, and counts what they reserve.
class Round {
 public:
  Round(Draft& draft, const state::Liveness& liveness, const FailureTracker& failures, Instant now,
        WallTime wall, bool awaits_reports)
      : draft_(draft),
        liveness_(liveness),
        failures_(failures),
        now_(now),
        wall_(wall),
        candidates_(draft, liveness),
        filter_(draft, liveness, candidates_, awaits_reports) {}

  bool finds_node(const Task& task) const { return !filter_.filter_nodes(task).passing.empty(); }
  PendingReason pending_reason(const Task& task) const {
    return filter_.filter_nodes(task).pending_reason;
  }

  // The spread does not count a task that runs only until its successor has its image. Call this
  // once for a service.
  void discount_prefetches(ServiceId id) {
    const Ref<Service> service = draft_.service(id);
    if (!service) return;
    for (const state::Prefetch& one : state::prefetches_of(draft_, *service)) {
      Task stopping = *one.old;
      stopping.desired_state = TaskState::kShutdown;
      candidates_.remove(*one.old);
      candidates_.add(stopping);
    }
  }

  // Returns false if no node passes.
  bool place(const Task& task) {
    const std::vector<size_t> passing = filter_.filter_nodes(task).passing;
    if (passing.empty()) return false;
    Task assigned = task;
    assigned.node_id =
        candidates_.all()[best_candidate(task, candidates_.all(), passing, failures_, now_)]
            .node->id;
    assigned.status = TaskStatus{
        .timestamp = wall_,
        .state = TaskState::kAssigned,
        .message = task.node_id.empty() ? "scheduler assigned task to node"
                                        : "scheduler confirmed task can run on preassigned node",
        .err = {},
        .container = {},
        .restarts = task.status.restarts};
    filter_.note_kept_volumes(assigned);
    const auto created =
        placement::SourceCheck(draft_, liveness_, candidates_, task).created_on(assigned.node_id);
    if (!created.empty()) assigned.created_paths = joined_with(created, ",");
    candidates_.add(assigned);
    const Ref<Service> service = draft_.service(task.service_id);
    if (service && state::may_be_bound(*service))
      state::bind_volumes(draft_, *service, assigned, liveness_.paths_of(assigned.node_id));
    state::bind_devices(draft_, assigned, *assigned.spec);
    draft_.put(std::move(assigned));
    return true;
  }

  // No effect if the task has a node by now.
  void mark_pending(const Task& task, const PendingReason& why) {
    const Ref<Task> current = draft_.task(task.id);
    if (!state::needs_node(*current) ||
        (current->status.err == why.text && *current->status.advice == why.advice))
      return;
    Task waiting = *current;
    waiting.status.timestamp = wall_;
    waiting.status.message = "pending task scheduling";
    waiting.status.err = why.text;
    waiting.status.advice = why.advice;
    waiting.status.reason = why.reason;
    draft_.put(std::move(waiting));
  }

 private:
  Draft& draft_;
  const state::Liveness& liveness_;
  const FailureTracker& failures_;
  Instant now_;
  WallTime wall_;
  placement::Candidates candidates_;
  NodeFilter filter_;
};

}  // namespace

void Scheduler::on_event(const state::Event& event) {
  std::visit([&](const auto& altered) { track(altered); }, event);
}

// A service's ports can change without new tasks, and decide which nodes fit.
void Scheduler::track(const state::Altered<Service>& service) {
  if (service.before && service.after &&
      service.before->spec.endpoint != service.after->spec.endpoint)
    needs_resync_ = true;
  if (!service.after) return;
  const TaskSpec& spec = *service.after->spec.task;
  if ((names_devices(spec) || has_bind_sources(spec)) &&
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
                    const state::Successors& successors) {
  failures_.observe(draft, now);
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
  Round round(draft, liveness, failures_, now, wall, reports_due_ != kNever);
  ServiceId discounted;  // the groups are sorted by service
  for (const TaskGroup& group : groups) {
    if (std::exchange(discounted, group.service) != group.service)
      round.discount_prefetches(group.service);
  }
  std::vector<Ref<Task>> placeable;
  std::map<TaskGroup, Ref<Task>> unschedulable;  // each with one of its tasks
  for (const TaskGroup& group : groups) {
    const Ref<Task> first = queue.first_of(group);
    if (first && !round.finds_node(*first)) {
      unschedulable[group] = first;
      continue;
    }
    reasons_.erase(group);
    queue.each(group, [&](const Ref<Task>& task) {
      placeable.push_back(task);
      return true;
    });
  }
  sort_by_priority(draft, placeable, successors);
  for (const Ref<Task>& task : placeable) {
    const TaskGroup group = state::group_of(*task);
    if (!unschedulable.contains(group) && !round.place(*task)) unschedulable[group] = task;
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
