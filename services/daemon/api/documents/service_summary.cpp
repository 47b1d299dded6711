#include "services/daemon/api/documents/service_summary.h"

#include <algorithm>
#include <map>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/job_schedule.h"
#include "core/model/restart_policy.h"
#include "core/model/task_devices.h"
#include "core/orchestrator/crash_loop.h"
#include "core/orchestrator/reconcile.h"
#include "core/orchestrator/slot.h"
#include "core/orchestrator/unseen_writers.h"
#include "core/state/constraint.h"
#include "core/state/dirty.h"
#include "services/daemon/api/documents/room_advice.h"
#include "services/daemon/api/views.h"
#include "services/shared/json/lenient.h"

namespace es::daemon::api {

namespace {

constexpr size_t kMaxReasonBytes = 512;

struct SlotSummary {
  const Task* newest = nullptr;
  const Task* last_failed = nullptr;
};

bool has_task_failed(const Task& task) {
  return task.status.state == TaskState::kFailed || task.status.state == TaskState::kRejected;
}

bool is_wanted(const Task& task) { return task.desired_state <= TaskState::kComplete; }

// A task that should run precedes newer ones that should not: the leader may resume an older task.
bool supersedes(const Task& task, const Task* other) {
  return other == nullptr || std::pair(is_wanted(task), task.meta.created_index) >
                                 std::pair(is_wanted(*other), other->meta.created_index);
}

using schema::ServiceOverview;

// Returns the node that is down and may still run a predecessor of the task; null if there is none.
state::Ref<Node> node_of_unseen_writer(const Task& task, const ClusterBackend& cluster) {
  const state::Tables* const tables = cluster.tables();
  if (tables == nullptr || task.desired_state != TaskState::kReady) return nullptr;
  for (const auto& [id, node] : tables->rows<Node>()) {
    if (cluster.liveness(id) != NodeState::kDown) continue;
    for (const state::Ref<Task>& old : tables->tasks_of_node(id)) {
      if (old->service_name == task.service_name && old->slot == task.slot && !is_wanted(*old) &&
          orchestrator::may_write_unseen(*old, *node))
        return node;
    }
  }
  return nullptr;
}

// Returns the member that counts the slot, and the reason; null if there is nothing to say.
std::pair<std::optional<schema::SlotCount> ServiceOverview::*, std::string> classify_slot(
    const SlotSummary& slot, const ClusterBackend& cluster) {
  const Task& task = *slot.newest;
  const TaskStatus& status = task.status;
  const std::string& reason = status.err.empty() ? status.message : status.err;
  if (status.state == TaskState::kComplete) {
    const auto service = cluster.tables() ? cluster.tables()->service(task.service_id) : nullptr;
    if (service && !service->job_status && task.spec->restart.condition == RestartCondition::kAny)
      return {&ServiceOverview::failed, "it has exited with status 0, and was not restarted"};
    return {&ServiceOverview::exited, ""};
  }
  if (has_task_failed(task)) return {&ServiceOverview::failed, reason};
  if (!is_wanted(task)) return {nullptr, ""};
  if (status.state == TaskState::kPending && !status.err.empty())
    return {&ServiceOverview::pending, reason};
  if (const auto node = node_of_unseen_writer(task, cluster))
    return {&ServiceOverview::pending,
            node->description.hostname +
                " is down, and may still write to its shared storage; start its daemon, or if the "
                "board is off for good, run `edgeswarm node rm --force " +
                node->id.to_string() + "`"};
  if (!task.node_id.empty() && cluster.liveness(task.node_id) == NodeState::kDown) {
    const auto node = cluster.node_row(task.node_id);
    return {&ServiceOverview::stranded,
            node ? node->description.hostname : task.node_id.to_string()};
  }
  const bool was_restarted_locally = !status.restarts.last_error.empty() || !slot.last_failed;
  const std::string& last_error =
      was_restarted_locally ? status.restarts.last_error : slot.last_failed->status.err;
  if (status.restarts.failure_streak >= orchestrator::kMinCrashLoopFailures)
    return {&ServiceOverview::crash_looping, last_error};
  if (is_unhealthy(status)) return {&ServiceOverview::unhealthy, reason};
  if (status.state == TaskState::kRunning) return {nullptr, ""};
  // The message of a task that waits names the remedy, which its last error does not.
  const bool is_restarting = status.restarts.failure_streak > 0 && status.wait->empty();
  return {&ServiceOverview::starting, is_restarting ? "restarts after " + last_error : reason};
}

schema::Mode mode_of(const ServiceMode& mode) {
  if (mode.replicated_job) return schema::Mode::kReplicatedJob;
  if (mode.global_job) return schema::Mode::kGlobalJob;
  return mode.global ? schema::Mode::kGlobal : schema::Mode::kReplicated;
}

schema::UpdateOverview update_overview(const Backends& backends, const Service& service,
                                       const std::vector<Task>& tasks) {
  const UpdateStatus& status = *service.update_status;
  schema::UpdateOverview out{status.state, shortened(status.message, kMaxReasonBytes), {}, 0};
  if (!is_update_in_progress(service) && !is_update_paused(service)) return out;
  WallTime changed_at = status.started_at;
  int64_t updated = 0;
  for (const Task& task : tasks) {
    changed_at = std::max(changed_at, task.meta.updated_at);
    const auto node = backends.cluster.tables()->node(task.node_id);
    if (is_wanted(task) && task.status.state == TaskState::kRunning &&
        !state::is_dirty(service, task, node.get()))
      ++updated;
  }
  const bool rolls_back = status.state >= UpdateState::kRollbackStarted;
  const UpdateConfig config =
      (rolls_back ? service.spec.rollback : service.spec.update).value_or(UpdateConfig());
  const auto whole_seconds = [](Duration duration) { return duration.ns / seconds(1).ns; };
  out.updated = updated;
  out.idle_s = std::max<int64_t>(whole_seconds(backends.system.now() - changed_at) -
                                     whole_seconds(config.delay) -
                                     whole_seconds(config.monitor.value_or(Duration())),
                                 0);
  return out;
}

// A service with several tasks may mean several devices of one model, without serial numbers.
std::optional<std::string> duplicate_device(const ClusterBackend& cluster, const Service& service) {
  const ServiceMode& mode = service.spec.mode;
  if (mode.global || mode.global_job ||
      (mode.replicated && mode.replicated->replicas.value_or(1) > 1))
    return std::nullopt;
  for (const DeviceMapping& device : devices_of(*service.spec.task)) {
    std::vector<std::string> names;
    for (const auto& [id, node] : cluster.tables()->rows<Node>()) {
      if (has_identity(device.host) && find_device(node->devices, device.host) != nullptr &&
          cluster.liveness(id) == NodeState::kReady &&
          state::meets_constraints(service.spec.task->placement.constraints, *node))
        names.push_back(node->description.hostname);
    }
    if (names.size() > 1)
      return shortened(device.host + " is on " + joined_with(names, ", "), kMaxReasonBytes);
  }
  return std::nullopt;
}

std::optional<std::string> device_gone(const ClusterBackend& cluster,
                                       const std::vector<Task>& tasks) {
  for (const Task& task : tasks) {
    const auto node = cluster.tables()->node(task.node_id);
    if (!node || task.desired_state != TaskState::kRunning || !container_runs(task.status))
      continue;
    const DeviceList devices = devices_of(*task.spec);
    if (const DeviceMapping* const device = missing_device(node->devices, devices))
      return shortened(device->host + " on " + node->description.hostname, kMaxReasonBytes);
  }
  return std::nullopt;
}

// Returns the node, if it is not ready, that has had the last task of a slot which now has none that runs.
std::optional<NodeId> lost_node_of(const Backends& backends, const Service& service) {
  const state::Draft draft(*backends.cluster.tables());
  for (const orchestrator::Slot& slot :
       orchestrator::slots_of(service, draft.tasks_of_service(service.id))) {
    for (auto one = slot.tasks.rbegin(); one != slot.tasks.rend(); ++one) {
      const Task& task = **one;
      if (task.status.state < TaskState::kAssigned || !draft.node(task.node_id)) continue;
      if (backends.cluster.liveness(task.node_id) != NodeState::kReady) {
        if (task.slot != 0 || is_wanted(task)) return task.node_id;
        break;
      }
      if (!task.status.container.container_id.empty() || has_task_failed(task)) break;
    }
  }
  return std::nullopt;
}

schema::JobOverview job_overview(const JobSchedule& schedule, const JobStatus& status,
                                 const std::vector<Task>& tasks, WallTime now) {
  const bool is_running = std::ranges::any_of(tasks, orchestrator::may_still_complete);
  // A run that is skipped because of the last one counts as handled.
  const std::optional<WallTime> due =
      is_running ? schedule.next(status.last_execution) : next_run_of(schedule, status);
  return {now >= kMinScheduleTime, is_running, due && *due < now ? (now - *due).ms() / 1'000 : 0};
}

}  // namespace

void count_slots(ServiceOverview& out, const std::vector<Task>& tasks,
                 const ClusterBackend& cluster) {
  std::map<std::pair<uint64_t, NodeId>, SlotSummary> slots;
  for (const Task& task : tasks) {
    if (task.desired_state == TaskState::kRemove) continue;
    SlotSummary& slot = slots[{task.slot, task.slot == 0 ? task.node_id : NodeId()}];
    if (supersedes(task, slot.newest)) slot.newest = &task;
    if (has_task_failed(task) && supersedes(task, slot.last_failed)) slot.last_failed = &task;
  }
  for (const auto& [key, slot] : slots) {
    auto [member, reason] = classify_slot(slot, cluster);
    if (member == nullptr) continue;
    std::optional<schema::SlotCount>& counted = out.*member;
    if (!counted) {
      RoomAdvice room;
      if (member == &ServiceOverview::pending && slot.newest->status.state == TaskState::kPending)
        room = advice_for_pending(cluster, *slot.newest);
      else if (member == &ServiceOverview::crash_looping && slot.last_failed != nullptr)
        room = advice_for_killed(cluster, *slot.last_failed);
      counted = {0, shortened(reason + room.text, kMaxReasonBytes),
                 room.command.empty() ? *slot.newest->status.advice : room.command};
    }
    ++counted->count;
  }
}

// Finds the faults that only the history of a slot shows: a job whose last run has failed while the
// next one runs, and a task that always runs long enough to end its failure streak.
static void count_recurring(ServiceOverview& out, const Service& service,
                            const Backends& backends) {
  const WallTime now = backends.system.now();
  for (const orchestrator::Slot& slot : orchestrator::slots_of(
           service, state::Draft(*backends.cluster.tables()).tasks_of_service(service.id))) {
    if (const auto crash = orchestrator::recurring_crash(service, slot, now);
        crash && !out.crash_looping) {
      const RoomAdvice room = advice_for_killed(backends.cluster, *crash->last);
      out.crash_looping = {1,
                           "it keeps failing, about every " + age_text(crash->interval) + ": " +
                               shortened(crash->last->status.err + room.text, kMaxReasonBytes),
                           room.command};
    }
    if (!service.job_status || out.failed || !is_wanted(*slot.tasks.back())) continue;
    const Task* failed = nullptr;
    for (const auto& task : slot.tasks) {
      if (task->status.state == TaskState::kComplete) failed = nullptr;
      if (has_task_failed(*task) && task->job_iteration != service.job_status->iteration.index)
        failed = task.get();
    }
    if (failed != nullptr) out.failed = {1, shortened(failed->status.err, kMaxReasonBytes), {}};
  }
}

ServiceOverview service_overview(const Backends& backends, const Service& service) {
  const NodeId self = backends.membership.status().node;
  std::vector<Task> tasks;
  for (const auto& task : backends.cluster.tables()->tasks_of_service(service.id)) {
    const auto& job = service.job_status;
    if (job && task->job_iteration.value_or(0) != job->iteration.index) continue;
    tasks.push_back(*task);
    tasks.back().status = current_status(backends, self, *task);
  }
  const std::string& image = service.spec.task->container.image;
  const json::Json counts = service_status(backends, service);
  ServiceOverview out;
  out.id = service.id;
  out.name = service.spec.name;
  out.mode = mode_of(service.spec.mode);
  out.image = image.substr(0, image.find('@'));
  out.running = json::number_at(counts, "/RunningTasks");
  out.desired = json::number_at(counts, "/DesiredTasks");
  out.completed = json::number_at(counts, "/CompletedTasks");
  for (const PublishedPort& port : service.endpoint.ports)
    out.ports.push_back({port.published, port.protocol, port.mode});
  out.reserved_memory_bytes = service.spec.task->resources.reservations.memory_bytes;
  out.reserved_cpu_nano = service.spec.task->resources.reservations.cpu_nano;
  out.is_suspended = is_suspended(service);
  out.held = std::ranges::count_if(tasks, [](const Task& task) {
    return task.is_held && task.desired_state <= TaskState::kRunning;
  });
  if (out.held > 0) out.stack = label_value(service.spec.labels, kStackLabel);
  if (!is_scaled_to_zero(service)) {
    count_slots(out, tasks, backends.cluster);
    count_recurring(out, service, backends);
    if (out.running < out.desired) out.lost_node = lost_node_of(backends, service);
  }
  if (const auto schedule = schedule_of(service.spec); schedule && !schedule->crons.empty())
    out.job = job_overview(*schedule, *service.job_status, tasks, backends.system.now());
  out.duplicate_device = duplicate_device(backends.cluster, service);
  out.missing_device = device_gone(backends.cluster, tasks);
  if (service.update_status) out.update = update_overview(backends, service, tasks);
  return out;
}

}  // namespace es::daemon::api
