#include "core/scheduler/scheduler.h"

#include <algorithm>
#include <limits>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/text.h"
#include "core/model/stack.h"
#include "core/placement/candidate.h"
#include "core/placement/data_group.h"
#include "core/placement/filter.h"
#include "core/placement/source_check.h"
#include "core/scheduler/ranking.h"
#include "core/state/affinity.h"
#include "core/state/constraint.h"
#include "core/state/device_bindings.h"
#include "core/state/prefetch.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"

namespace es::scheduler {

namespace {

using placement::Candidate;
using placement::DeviceConstraint;
using placement::FilterPipeline;
using placement::PendingReason;
using placement::Request;
using state::Draft;
using state::Ref;
using state::TaskGroup;

// A node reports on a new device name within a round trip and a scan.
constexpr Duration kDeviceReportTimeout = seconds(3);
// Each placement of such a slot looks at all tasks of its service, so their number has a bound.
constexpr uint64_t kMaxKeptSlots = 32;

// The node on which the task holds a reservation, whether the spread counts the task there, and
// whether it keeps new tasks away.
std::tuple<NodeId, bool, bool> reservation_of(const Ref<Task>& task) {
  if (!task || !state::holds_reservation(*task)) return {};
  return {task->node_id, task->desired_state <= TaskState::kComplete, task->may_resume()};
}

uint64_t creation_index(const Task& task) {
  return task.meta.created_index == 0 ? std::numeric_limits<uint64_t>::max()
                                      : task.meta.created_index;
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

// The waiting tasks: those that the draft writes, and those in the tables that it does not change.
class PendingQueue {
 public:
  explicit PendingQueue(const Draft& draft) : draft_(draft) {
    draft.each_change([&]<class T>(const state::Altered<T>& altered) {
      if constexpr (std::is_same_v<T, Task>) {
        if (altered.after && state::needs_node(*altered.after))
          drafted_[state::group_of(*altered.after)].push_back(altered.after);
      }
    });
  }

  // Groups with a task that the draft writes.
  std::set<TaskGroup> drafted_groups() const {
    std::set<TaskGroup> groups;
    for (const auto& [group, tasks] : drafted_) groups.insert(groups.end(), group);
    return groups;
  }
  std::set<TaskGroup> groups() const {
    std::set<TaskGroup> groups = drafted_groups();
    for (const auto& [group, ids] : draft_.base().waiting_tasks()) groups.insert(group);
    return groups;
  }

  // Calls visit(task) for each task of the group until it returns false. Tasks that the draft
  // writes come first.
  template <class Visit>
  void each(const TaskGroup& group, Visit visit) const {
    if (const auto drafted = drafted_.find(group); drafted != drafted_.end()) {
      for (const Ref<Task>& task : drafted->second) {
        if (!visit(task)) return;
      }
    }
    const auto committed = draft_.base().waiting_tasks().find(group);
    if (committed == draft_.base().waiting_tasks().end()) return;
    for (const TaskId id : committed->second) {
      if (!draft_.writes(id) && !visit(draft_.task(id))) return;
    }
  }
  // Null if there is none.
  Ref<Task> first_of(const TaskGroup& group) const {
    Ref<Task> first;
    each(group, [&](const Ref<Task>& task) {
      first = task;
      return false;
    });
    return first;
  }

 private:
  const Draft& draft_;
  std::map<TaskGroup, std::vector<Ref<Task>>> drafted_;
};

class Round {
 public:
  Round(Draft& draft, const state::Liveness& liveness, const FailureTracker& failures, Instant now,
        WallTime wall, bool awaits_reports)
      : draft_(draft),
        liveness_(liveness),
        failures_(failures),
        now_(now),
        wall_(wall),
        awaits_reports_(awaits_reports),
        candidates_(draft, liveness) {}

  bool finds_node(const Task& task) const { return !filter_nodes(task).passing.empty(); }
  PendingReason pending_reason(const Task& task) const { return filter_nodes(task).pending_reason; }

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
    const std::vector<size_t> passing = filter_nodes(task).passing;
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
    note_kept_volumes(assigned);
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
  struct FilterResult {
    std::vector<size_t> passing;
    PendingReason pending_reason;
  };

  // Returns the newest earlier task of the slot that has left anonymous volumes; null if none has.
  Ref<Task> last_with_kept_volumes(const Task& task) const {
    Ref<Task> last;
    if (!keeps_anonymous_volumes(task) || task.slot == 0 || task.slot > kMaxKeptSlots) return last;
    for (const Ref<Task>& one : draft_.tasks_of_service(task.service_id)) {
      if (one->slot == task.slot && one->id != task.id && one->status.container.has_kept_volumes &&
          (!last || creation_index(*one) > creation_index(*last)))
        last = one;
    }
    return last;
  }

  void note_kept_volumes(Task& assigned) const {
    const Ref<Task> last = last_with_kept_volumes(assigned);
    if (!last) return;
    assigned.status.container.has_kept_volumes = true;
    if (last->node_id == assigned.node_id) return;
    assigned.status.restarts.last_error =
        "it starts with empty anonymous volumes, because those of its slot are on " +
        hostname_of(last->node_id) + ", which " +
        fault_of(placement::request_for(draft_, assigned), last->node_id);
  }

  // The task waits for a node whose state is not known, and for its predecessor's resources.
  void stay_with_kept_volumes(const Request& request, FilterResult& found) const {
    using enum placement::Filter;
    const Ref<Task> last = last_with_kept_volumes(request.task);
    const auto index = last ? candidates_.index_of(last->node_id) : std::nullopt;
    if (!index) return;
    const Candidate& home = candidates_.all()[*index];
    const bool is_undecided = home.state != NodeState::kDown &&
                              home.node->spec.availability == NodeAvailability::kActive &&
                              (!home.is_available() || state::holds_reservation(*last));
    if (std::ranges::count(found.passing, *index) > 0) {
      found.passing = {*index};
    } else if (is_undecided &&
               (last->desired_state > TaskState::kComplete ||
                request.task.desired_state == TaskState::kReady) &&
               !first_failure(request, home, {kAvailable, kResources, kHostPorts, kMaxReplicas})) {
      found.passing.clear();
      found.pending_reason.text =
          "waiting for " + hostname_of(last->node_id) + ", which has its anonymous volumes";
    }
  }

  // Narrows the choice for a task that no volume or path ties yet.
  void follow_data(const Request& request, FilterResult& found) const {
    if (state::affinity_node(draft_, *request.task.spec).empty())
      stay_with_kept_volumes(request, found);
    if (found.passing.empty()) return;
    found.pending_reason.text =
        placement::keep_with_group(draft_, request.task, candidates_, found.passing);
  }

  // Returns why the node does not get the task.
  std::string fault_of(const Request& request, NodeId node) const {
    const auto index = candidates_.index_of(node);
    if (!index) return draft_.node(node) ? "runs no tasks" : "was removed";
    const Candidate& owner = candidates_.all()[*index];
    if (!owner.is_available()) return placement::why_unavailable(owner);
    const DeviceConstraint& wanted = request.devices;
    if (const DeviceMapping* absent = unreported_device(owner.node->devices, wanted.devices))
      return "does not have device " + absent->host;
    if (wanted.in_use.contains(node)) return wanted.in_use.at(node);
    FilterPipeline pipeline;
    pipeline.passes(request, owner);
    return "cannot run the task (" + pipeline.explanation() + ")";
  }

  std::string hostname_of(NodeId id) const { return state::hostname_of(draft_, id); }

  // Returns the nodes that have the devices. One that is not ready may have lost them since its
  // report, so it counts only if no other has them.
  std::vector<NodeId> nodes_with(const DeviceConstraint& wanted) const {
    if (wanted.binding) return {wanted.binding->node_id};
    std::vector<NodeId> ready;
    std::vector<NodeId> others;
    for (const Candidate& one : candidates_.all()) {
      if (wanted.is_present_on(*one.node))
        (one.state == NodeState::kReady ? ready : others).push_back(one.node->id);
    }
    return ready.empty() ? others : ready;
  }

  PendingReason volume_reason(const Request& request) const {
    const VolumeCopy& copy = *request.volumes.copies.front();
    const auto index = candidates_.index_of(copy.node_id);
    const Candidate* const owner = index ? &candidates_.all()[*index] : nullptr;
    if (owner != nullptr && owner->state == NodeState::kReady) {
      if (!copy.replacement.empty())
        return {"volume " + copy.name +
                " is being restored; to cancel that, run `edgeswarm volume rm " + copy.replacement +
                "`"};
      if (copy.move) return {"volume " + copy.name + " is moving to " + hostname_of(copy.move->to)};
      if (!copy.promoted_from.empty())
        return {"the mirror of volume " + copy.name + " on " + copy.hostname +
                " is being promoted"};
    }
    std::string fault = fault_of(request, copy.node_id);
    const DeviceConstraint& wanted = request.devices;
    const std::vector<NodeId> nodes =
        wanted.devices.empty() ? std::vector<NodeId>() : nodes_with(wanted);
    if (!nodes.empty() && std::ranges::count(nodes, copy.node_id) == 0)
      fault += "; the task has its " + wanted.text() + " on " + hostname_of(nodes.front());
    return placement::stranded_reason(draft_, copy, owner, fault);
  }

  // `filtered`: the explanation of the filters.
  std::string device_reason(const Request& request, const std::string& filtered) const {
    const DeviceConstraint& wanted = request.devices;
    const std::vector<NodeId> nodes = nodes_with(wanted);
    if (nodes.empty()) return "no suitable node (no node has " + wanted.text() + ")";
    if (nodes.size() > 1) return "no suitable node (" + filtered + ") for " + wanted.text();
    const std::string where =
        hostname_of(nodes.front()) + ", which " + fault_of(request, nodes.front());
    if (!wanted.binding) return "no suitable node (" + wanted.text() + " only on " + where + ")";
    return "device " + wanted.binding->device + " binds the task to " + where +
           "; to use that of another node, change the service's placement constraints";
  }

  // Any node can claim to have a device. So a slot stays on the node of its last task while that has
  // the devices, is not down, and is wanted for it.
  std::optional<size_t> holder_of_devices(const Request& request) const {
    const Task& task = request.task;
    if (request.devices.devices.empty() || request.devices.binding) return std::nullopt;
    Ref<Task> last;
    for (const Ref<Task>& other : draft_.tasks_of_service(task.service_id)) {
      if (other->status.state > TaskState::kAssigned &&
          (other->slot == task.slot || task.job_iteration) &&
          (!last || creation_index(*other) > creation_index(*last)))
        last = other;
    }
    const auto index = last ? candidates_.index_of(last->node_id) : std::nullopt;
    if (!index || !request.volumes.allows(last->node_id)) return std::nullopt;
    const Candidate& one = candidates_.all()[*index];
    const bool holds = one.state != NodeState::kDown &&
                       one.node->spec.availability != NodeAvailability::kDrain &&
                       request.devices.is_present_on(*one.node) &&
                       state::meets_constraints(task.spec->placement.constraints, *one.node);
    return holds ? index : std::nullopt;
  }

  // A slot that can go nowhere else stays on a node that has lost its data path, or an update or a
  // crash would end what still serves there.
  void stay_without_data_path(const Request& request, FilterResult& found) const {
    const Task& task = request.task;
    for (size_t i = 0; i < candidates_.all().size(); ++i) {
      const Candidate& one = candidates_.all()[i];
      if (!one.is_isolated || (!task.node_id.empty() && task.node_id != one.node->id)) continue;
      const bool has_run_there =
          std::ranges::any_of(draft_.tasks_of_node(one.node->id), [&](const Ref<Task>& other) {
            return other->service_id == task.service_id && other->slot == task.slot &&
                   other->status.state >= TaskState::kRunning;
          });
      if (has_run_there && !placement::first_failure(request, one, {placement::Filter::kDataPath}))
        found.passing = {i};
    }
  }

  // A task of a global service already has its node, but this node must pass, too.
  FilterResult filter_nodes(const Task& task) const {
    FilterResult found;
    FilterPipeline pipeline;
    const Request request = placement::request_for(draft_, task);
    const auto check = [&](size_t i) {
      if (pipeline.passes(request, candidates_.all()[i])) found.passing.push_back(i);
    };
    if (!task.node_id.empty()) {
      if (const auto index = candidates_.index_of(task.node_id)) check(*index);
      if (found.passing.empty()) stay_without_data_path(request, found);
      if (found.passing.empty()) found.pending_reason.text = pipeline.explanation();
      if (request.devices.in_use.contains(task.node_id))
        found.pending_reason.text = "the node " + request.devices.in_use.at(task.node_id);
      return found;
    }
    const bool is_tied = !request.volumes.copies.empty();
    if (awaits_reports_ && request.devices.awaits_report(candidates_.all())) return found;
    const placement::SourceCheck sources(draft_, liveness_, candidates_, task);
    if (awaits_reports_ && sources.awaits_report()) return found;
    for (size_t i = 0; i < candidates_.all().size(); ++i) check(i);
    if (found.passing.empty()) stay_without_data_path(request, found);
    if (const auto holder = holder_of_devices(request)) {
      std::erase_if(found.passing, [&](size_t i) { return i != *holder; });
      const NodeId node = candidates_.all()[*holder].node->id;
      if (found.passing.empty() && !is_tied)
        return {{},
                {"no suitable node (" + request.devices.text() + " on " + hostname_of(node) +
                 ", which " + fault_of(request, node) + ")"}};
    }
    const auto last = candidates_.index_of(request.devices.last_node);
    if (last && std::ranges::count(found.passing, *last) > 0) found.passing = {*last};
    if (!is_tied && !found.passing.empty()) follow_data(request, found);
    if (!found.passing.empty())
      found.pending_reason.text = sources.forbid_empty_copies(found.passing);
    if (!is_tied) sources.prefer(found.passing);
    if (!found.passing.empty() || !found.pending_reason.empty()) return found;
    const placement::VolumeConstraint& volumes = request.volumes;
    if (!volumes.conflict.empty() || !volumes.copies.empty()) {
      found.pending_reason = volumes.conflict.empty() ? volume_reason(request) : volumes.conflict;
      found.pending_reason.reason = TaskReason::kVolume;
    } else if (!request.devices.devices.empty()) {
      found.pending_reason.text = device_reason(request, pipeline.explanation());
    } else {
      const std::string why = pipeline.explanation();
      found.pending_reason.text =
          why.empty() ? "no suitable node" : "no suitable node (" + why + ")";
    }
    return found;
  }

  Draft& draft_;
  const state::Liveness& liveness_;
  const FailureTracker& failures_;
  Instant now_;
  WallTime wall_;
  bool awaits_reports_;  // on new devices and bind sources, because that has not timed out
  placement::Candidates candidates_;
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
