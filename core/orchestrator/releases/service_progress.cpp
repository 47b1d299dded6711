#include "core/orchestrator/releases/service_progress.h"

#include <algorithm>

#include "core/model/job_schedule.h"
#include "core/model/restart_policy.h"
#include "core/model/task_devices.h"
#include "core/orchestrator/slot.h"
#include "core/state/constraint.h"
#include "core/state/dirty.h"
#include "core/state/image_catalog.h"
#include "core/state/volume_bindings.h"

namespace es::orchestrator {

namespace {

// The slot with the last of these states decides the state of its service.
enum class SlotState { kComplete, kRunning, kUnplaced, kOutdated, kWaiting, kStarting, kFailing };

class SlotSurvey {
 public:
  SlotSurvey(const state::Draft& draft, const state::Liveness& liveness, const Service& service,
             bool must_complete)
      : draft_(draft),
        liveness_(liveness),
        service_(service),
        must_complete_(must_complete || is_job(service)) {}

  ServiceProgress run() && {
    using enum SlotState;
    uint64_t slot_count = 0;
    for (const Slot& slot : slots_of(service_, draft_.tasks_of_service(service_.id)))
      slot_count += (!is_global(service_) || takes_tasks(slot.key.node)) && add(slot);
    out_.total = is_global(service_) ? slot_count : slot_count_of(service_.spec.mode);
    // A job begins its further slots only when the first ones are complete.
    if (slot_count != out_.total) note(kOutdated, nullptr);
    if (worst_ == kOutdated && is_update_paused(service_)) {
      out_.state = ServiceState::kFailing;
      out_.detail = service_.update_status->message;
    } else if (out_.total == 0 && is_global(service_)) {
      out_.detail = "no node that is up can run it";
    } else if (worst_ == kFailing) {
      out_.state = ServiceState::kFailing;
    } else if (worst_ == kStarting ||
               (worst_ == kOutdated && (out_.unplaced == 0 || out_.ready > 0))) {
      out_.state = ServiceState::kStarting;
    } else if (worst_ <= kRunning || (worst_ == kUnplaced && out_.ready > 0)) {
      out_.state = worst_ == kComplete ? ServiceState::kComplete : ServiceState::kRunning;
    }
    return std::move(out_);
  }

 private:
  bool takes_tasks(NodeId id) const {
    const state::Ref<Node> node = draft_.node(id);
    return node && liveness_.of(id) != NodeState::kDown &&
           node->spec.availability == NodeAvailability::kActive &&
           state::meets_constraints(service_.spec.task->placement.constraints, *node) &&
           !missing_device(node->devices, devices_of(*service_.spec.task));
  }

  bool is_new(const Task& task) const {
    if (service_.job_status) return task.job_iteration == service_.job_status->iteration.index;
    return !state::is_dirty(service_, task, draft_.node(task.node_id).get());
  }

  void note(SlotState state, const state::Ref<Task>& task) {
    if (state <= worst_) return;
    worst_ = state;
    if (!task) return;
    out_.task = task;
    out_.detail = state == SlotState::kStarting ? task->status.message : cause_of(draft_, *task);
  }

  // Returns false if the slot has no task that counts.
  bool add(const Slot& slot) {
    state::Ref<Task> current;   // the newest task that should work, or else the newest
    state::Ref<Task> last_end;  // the newest task with this specification that has ended
    size_t working_count = 0;
    for (const state::Ref<Task>& task : slot.tasks) {
      const bool should_work = task->desired_state <= TaskState::kComplete;
      if (!should_work && state::holds_reservation(*task) &&
          liveness_.of(task->node_id) == NodeState::kReady)
        note(SlotState::kStarting, nullptr);
      if (task->desired_state == TaskState::kRemove || (is_job(service_) && !is_new(*task)))
        continue;
      if (is_terminal(task->status.state) && is_new(*task)) last_end = task;
      if (should_work || working_count == 0) current = task;
      working_count += should_work;
      if (is_job(service_) && has_done_its_work(*task)) {
        current = task;
        break;
      }
    }
    if (!current || (is_scaled_to_zero(service_) && working_count == 0)) return false;
    const bool is_prepared = is_new(*current) && current->status.state >= TaskState::kReady;
    if (last_end && (last_end == current || !is_prepared) &&
        awaits_image(draft_, liveness_, *last_end))
      note(SlotState::kWaiting, last_end);
    else if (!is_new(*current))
      note(SlotState::kOutdated, nullptr);
    else
      add(current, last_end, working_count > 1);
    return true;
  }

  void add(const state::Ref<Task>& task, const state::Ref<Task>& last_end, bool has_predecessor) {
    using enum SlotState;
    const TaskStatus& status = task->status;
    const NodeState node = liveness_.of(task->node_id);
    const bool has_ended = is_terminal(status.state) || is_stopped_as_unhealthy(*task, status);
    const bool was_disrupted =
        has_failed_in_outage(status) || (is_terminal(status.state) && was_interrupted(status));
    out_.started +=
        has_done_its_work(*task) || (container_runs(status) && node == NodeState::kReady);
    if (has_done_its_work(*task) ||
        (counts_as_serving(service_, *task) && !must_complete_ && node == NodeState::kReady)) {
      ++out_.ready;
      note(has_predecessor ? kStarting : has_ended ? kComplete : kRunning, nullptr);
    } else if (has_ended) {
      if (!was_disrupted) out_.failed.push_back(task);
      note(was_disrupted && task->desired_state <= TaskState::kComplete ? kStarting : kFailing,
           task);
    } else if (state::needs_node(*task) ? !status.err.empty() : node == NodeState::kDown) {
      out_.unplaced += !has_predecessor;
      note(has_predecessor ? kWaiting : kUnplaced, task);
    } else if (!status.wait->empty()) {
      note(kWaiting, task);
    } else if (is_unhealthy(status)) {
      out_.unhealthy.push_back(task);
      note(kFailing, task);
    } else if (last_end && status.restarts.failure_streak > 0 &&
               !has_failed_in_outage(last_end->status)) {
      note(kFailing, last_end);
    } else {
      note(kStarting, task);
    }
  }

  const state::Draft& draft_;
  const state::Liveness& liveness_;
  const Service& service_;
  const bool must_complete_;
  SlotState worst_ = SlotState::kComplete;
  ServiceProgress out_;
};

}  // namespace

ServiceProgress progress_of(const state::Draft& draft, const state::Liveness& liveness,
                            const Service& service, bool must_complete) {
  ServiceProgress progress;
  if (service.stopped_by != StoppedBy::kNobody) {
    progress.detail = "stopped";
    for (const state::Ref<Task>& task : draft.tasks_of_service(service.id)) {
      if (state::holds_reservation(*task) && liveness.of(task->node_id) != NodeState::kDown)
        progress.state = ServiceState::kStarting;
    }
  } else if (service.is_skipped || schedule_of(service.spec) ||
             (service.job_status && service.job_status->is_idle)) {
    progress.state = ServiceState::kComplete;
    progress.detail = service.is_skipped ? "does not run again" : "runs at its own times";
  } else {
    return SlotSurvey(draft, liveness, service, must_complete).run();
  }
  return progress;
}

bool awaits_image(const state::Draft& draft, const state::Liveness& liveness, const Task& task) {
  if (task.status.state != TaskState::kRejected) return false;
  if (task.status.wait->kind == WaitKind::kRegistry) return true;
  const state::ImageCatalog catalog(draft.base());
  const auto& holders = catalog.find(ImagePin::parse(task.spec->container.image).digest);
  return !holders.empty() && std::ranges::none_of(holders, [&](const auto& one) {
    return one.image->state != ImageState::kFailed &&
           liveness.of(one.node->id) == NodeState::kReady;
  });
}

std::string cause_of(const state::Draft& draft, const Task& task) {
  const TaskStatus& status = task.status;
  std::string cause = status.err.empty() ? status.message : status.err;
  if (status.state == TaskState::kComplete) cause = "task: exited with code 0";
  return task.node_id.empty() ? cause
                              : cause + " (on " + state::hostname_of(draft, task.node_id) + ")";
}

}  // namespace es::orchestrator
