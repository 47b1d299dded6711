#include "core/agent/task_admission.h"

#include "core/agent/container.h"
#include "core/agent/local_restart.h"
#include "core/agent/observed_status.h"
#include "core/model/restart_policy.h"

namespace es::agent {

void TaskAdmission::note_needs(LocalTask& local) const {
  const Task& task = local.task;
  local.volumes = named_volumes(task, node_);
  local.devices.named = devices_of(*task.spec);
  if (!has_bind_sources(*task.spec)) return;
  const PlaceholderValues values = placeholder_values(task, task.node_id, node_);
  local.bind_sources = bind_sources(*task.spec, &values);
}

void TaskAdmission::restore(WallTime wall, std::vector<TaskRecord> records,
                            const std::vector<ports::AdoptedContainer>& containers) {
  for (TaskRecord& record : records) {
    LocalTask& local = tasks_.assigned[record.task.id];
    local.task = std::move(record.task);
    local.task.checks_data = false;  // The record may be older than its first container.
    controller_.specs().share(local.task);
    note_needs(local);
    if (!is_terminal(record.status.state)) local.devices.fingerprint = record.device_fingerprint;
    local.network_owner = record.network_owner;
    local.status = std::move(record.status);
    local.is_stopped_by_shutdown = local.status.reason == TaskReason::kNodeShutdown;
    // What made the task fail may have been repaired.
    if (wants_to_run(local.task)) local.status.restarts.failure_streak = 0;
    // Probes that succeed are not saved. The log tells whether the task has become healthy.
    if (!is_terminal(local.status.state) && !is_unhealthy(local.status) &&
        !is_interrupted(local.status))
      local.status.container.health = HealthState::kHealthy;
    local.container =
        is_terminal(local.status.state) ? ContainerPhase::kExited : ContainerPhase::kNone;
    local.may_be_replaced = local.is_restored = local.container == ContainerPhase::kNone;
  }
  std::vector<const ports::AdoptedContainer*> adopted;
  for (const ports::AdoptedContainer& found : containers) {
    const auto known = tasks_.assigned.find(found.task);
    if (known == tasks_.assigned.end()) {  // its record was never written, or was being removed
      if (const auto* started = std::get_if<ports::ContainerStarted>(&found.last))
        tasks_.terminating[found.task].unclaimed = *started;
      else
        controller_.container_event(wall, found.task, found.last);
      continue;
    }
    // An end was already reported. A container that still runs must be stopped.
    if (is_terminal(known->second.status.state) &&
        !std::holds_alternative<ports::ContainerStarted>(found.last))
      continue;
    known->second.container = ContainerPhase::kStarting;
    known->second.is_adopted = true;
    if (std::holds_alternative<ports::ContainerStarted>(found.last))
      known->second.may_be_replaced = false;
    adopted.push_back(&found);
  }
  // What the end of a guest means depends on whether its owner still runs.
  for (const bool of_guests : {false, true}) {
    for (const ports::AdoptedContainer* found : adopted) {
      if (is_guest(*tasks_.assigned.at(found->task).task.spec) == of_guests)
        controller_.container_event(wall, found->task, found->last);
    }
  }
}

void TaskAdmission::accept(WallTime wall, const Task& task) {
  if (const auto known = tasks_.assigned.find(task.id); known != tasks_.assigned.end()) {
    LocalTask& local = known->second;
    const TaskState before = local.task.desired_state;
    // Until the leader has decided about a disconnected task, its container stays as it is.
    local.task.connectivity = task.connectivity;
    local.task.waits_for = task.waits_for;
    local.task.has_spec_run = task.has_spec_run;
    const bool was_followed = std::exchange(local.task.is_followed, task.is_followed);
    const bool was_held = std::exchange(local.task.is_held, task.is_held);
    const bool was_only_replica = std::exchange(local.task.is_only_replica, task.is_only_replica);
    const bool is_pinned =
        task.spec->container.image.starts_with(local.task.spec->container.image + "@");
    if (is_pinned) {
      local.task.spec.own().container.image = task.spec->container.image;
      controller_.specs().share(local.task);
    }
    if (!task.may_resume()) local.task.desired_state = task.desired_state;
    adopt_terminal_status(local, task.status);
    if (has_ended_in_reboot(local, task.status)) recover_from_reboot(wall, local);
    local.task.status = task.status;
    adopt_earlier_run(wall, local);
    controller_.adopt_running_status(wall, local);
    controller_.reconcile(wall, local);
    // A leader drops the report about a task that it has yet to assign, as after a restore.
    if (task.status.state == TaskState::kAssigned && !local.is_restored) local.mark_unreported();
    if (task.may_resume()) local.mark_unreported();
    // If there are no managers after a boot, the saved desired state decides.
    if (local.task.desired_state != before || is_pinned || was_followed != task.is_followed ||
        was_held != task.is_held || was_only_replica != task.is_only_replica)
      controller_.save(local);
    return;
  }
  std::optional<std::string> rejection;
  if (wants_to_run(task) || task.may_resume())
    rejection = task.is_held ? "this node has lost the specification of the held task"
                             : tasks_.admission_error(task, node_.resources);
  LocalTask& local = tasks_.assigned[task.id];
  local.task = task;
  local.task.is_held = false;  // This node has no specification of its own for it.
  controller_.specs().share(local.task);
  if (task.may_resume()) local.task.desired_state = TaskState::kReady;
  note_needs(local);
  local.status = task.status;
  const auto found = tasks_.terminating.extract(task.id);
  if (found && found.mapped().unclaimed) {
    local.is_adopted = true;
    controller_.on_started(wall, local, *found.mapped().unclaimed);
    controller_.save(local);
  } else if (found) {  // forgotten, and assigned again before its container has ended
    local.container = ContainerPhase::kStopping;
  } else if (is_terminal(task.status.state)) {
    local.container = ContainerPhase::kGone;
  } else if (rejection) {
    update_status(wall, local, TaskState::kRejected, "rejected", *rejection,
                  TaskReason::kAdmission);
    controller_.log_decision("task rejected by this node", task, *rejection);
  } else {
    if (has_ended_in_reboot(local, task.status))
      recover_from_reboot(wall, local);
    else if (task.status.state < TaskState::kAccepted)
      update_status(wall, local, TaskState::kAccepted, "accepted");
    controller_.reconcile(wall, local);
  }
}

// The task has not failed, so its restart policy does not apply. It keeps its node, its addresses
// and its anonymous volumes.
void TaskAdmission::recover_from_reboot(WallTime wall, LocalTask& local) {
  if (!runs_once(local.task)) {
    if (local.is_restored || !is_interrupted(local.status)) interrupt(wall, local, "restarting");
    return;
  }
  local.container = ContainerPhase::kExited;  // its files may still exist
  // Its processes may, too, if the runtime has lost its own records of them
  effects_.push_back(StopContainer{local.task.id});
  local.status.container.pid = 0;
  update_status(wall, local, TaskState::kFailed, "started", "task: ended when the node restarted",
                TaskReason::kNodeShutdown);
  controller_.save(local);
}

}  // namespace es::agent
