#include "services/api/documents/service_summary.h"

#include <algorithm>
#include <map>

#include "core/base/utf8.h"
#include "core/orchestrator/dirty.h"
#include "services/api/views.h"
#include "services/json/lenient.h"

namespace es::api {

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
  if (!task.node_id.empty() && cluster.liveness(task.node_id) == NodeState::kDown) {
    const auto node = cluster.tables() ? cluster.tables()->node(task.node_id) : nullptr;
    return {&ServiceOverview::stranded,
            node ? node->description.hostname : task.node_id.to_string()};
  }
  const bool was_restarted_locally = !status.restarts.last_error.empty() || !slot.last_failed;
  const std::string& last_error =
      was_restarted_locally ? status.restarts.last_error : slot.last_failed->status.err;
  if (status.restarts.failure_streak >= kMinCrashLoopFailures)
    return {&ServiceOverview::crash_looping, last_error};
  if (status.state == TaskState::kRunning) return {nullptr, ""};
  return {&ServiceOverview::starting,
          status.restarts.failure_streak > 0 ? "restarts after " + last_error : reason};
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
        !orchestrator::is_dirty(service, task, node.get()))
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
    const auto [member, reason] = classify_slot(slot, cluster);
    if (member == nullptr) continue;
    std::optional<schema::SlotCount>& counted = out.*member;
    if (!counted) counted = {0, shortened(reason, kMaxReasonBytes), *slot.newest->status.advice};
    ++counted->count;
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
  count_slots(out, tasks, backends.cluster);
  if (service.update_status) out.update = update_overview(backends, service, tasks);
  return out;
}

}  // namespace es::api
