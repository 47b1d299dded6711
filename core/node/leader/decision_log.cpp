#include "core/node/leader/decision_log.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "core/model/manager_policy.h"
#include "core/model/restart_policy.h"
#include "core/orchestrator/slot.h"
#include "core/state/volume_bindings.h"

namespace es::node {

namespace {

constexpr const char* kRequestedByClient = "requested through the API";

LogRecord node_record(Literal message, const Node& node, std::string_view reason) {
  return {LogLevel::kInfo,
          "leader",
          message,
          {{"node", node.id}, {"hostname", node.description.hostname}, {"reason", reason}}};
}

// Collects the lines about one draft.
struct DraftDescriber {
  const state::Draft& draft;
  const NodeLiveness& liveness;
  const std::set<NodeId>& never_started;
  const std::map<NodeId, const char*>& role_reasons;
  Completions lines = {};

  // `new_task`: a task that the line mentions, and for which the tables may have no room.
  void add(LogRecord record, std::vector<state::ObjectId> objects, TaskId new_task = {}) {
    auto done = [&tables = draft.base(), line = std::move(record), new_task](
                    Step& step, const Status& written) {
      if (written.ok() && (new_task.empty() || tables.task(new_task))) step.out.add(Log{line});
    };
    lines.push_back({std::move(objects), std::move(done)});
  }

  // The draft may have removed the node.
  std::string hostname(NodeId id) const {
    const auto node = draft.node(id) ? draft.node(id) : draft.base().node(id);
    return node ? node->description.hostname : id.to_string();
  }

  LogRecord task_record(Literal message, const Task& task, std::string_view reason) const {
    LogRecord record{LogLevel::kInfo, "orchestrator", message, {{"service", task.service_name}}};
    const auto service = draft.service(task.service_id);
    if (!service || !orchestrator::is_global(*service))
      record.fields.push_back({"slot", task.slot});
    record.fields.push_back({"task", task.id});
    if (!task.node_id.empty()) record.fields.push_back({"hostname", hostname(task.node_id)});
    record.fields.push_back({"reason", reason});
    return record;
  }

  static bool has_ended(const Task& task) {
    return is_terminal(task.status.state) && task.status.state != TaskState::kOrphaned;
  }

  // Why the task cannot go on; empty: it could.
  std::string cause(const Task& task) const {
    if (was_restart_requested(task.status)) return kRequestedByClient;
    if (has_ended(task)) return "task " + std::string(to_string(task.status.state));
    const auto node = draft.node(task.node_id);
    if (!node) return "node removed";
    if (liveness.states().of(node->id) == NodeState::kDown) return "node down";
    if (state::move_phase_of(draft, task) >= MovePhase::kStopping) return "its volume moves";
    if (node->spec.availability == NodeAvailability::kDrain) return "node drained";
    return task.status.err;  // of the constraint enforcer
  }

  static void add_exit_status(LogRecord& record, const Task& task) {
    if (!has_ended(task)) return;
    const TaskStatus& status = task.status;
    if (status.state == TaskState::kComplete || status.container.exit_code != 0)
      record.fields.push_back({"exit_code", status.container.exit_code});
    if (!status.err.empty()) record.fields.push_back({"error", status.err});
  }

  void describe(const orchestrator::RestartDecision& decision) {
    const Task& task = decision.task;
    const auto service = draft.service(task.service_id);
    if (decision.is_failed_move) return add(task_record("move failed", task, task.status.err), {});
    // A task of a global service cannot move. describe_global() logs that it stops.
    if (!has_ended(task) && orchestrator::is_global(*service)) return;
    LogRecord record;
    if (decision.successor.empty()) {
      const std::string condition(to_string(task.spec->restart.condition));
      record = task_record("task not restarted", task,
                           decision.out_of_attempts ? "restart attempts are used up"
                                                    : "restart condition is " + condition);
      record.fields.push_back({"cause", cause(task)});
    } else {
      record = task_record(has_ended(task) ? Literal("task restarted") : Literal("task moved"),
                           task, cause(task));
      record.fields.push_back({"new_task", decision.successor});
      if (const auto next = draft.task(decision.successor); next && !next->node_id.empty())
        record.fields.push_back({"new_hostname", hostname(next->node_id)});
    }
    add_exit_status(record, task);
    add(std::move(record), {}, decision.successor);
  }

  // The control loop shuts down the tasks of a global service without asking the restart policy.
  void describe_global(const Task& task, const Service& service) {
    if (!has_ended(task)) {
      const std::string why = cause(task);
      if (!why.empty()) add(task_record("task stopped", task, why), {});
      return;
    }
    const auto node = draft.node(task.node_id);
    if (!service.spec.mode.global || !node || node->spec.availability != NodeAvailability::kPause)
      return;
    LogRecord record = task_record("task not restarted", task, "node paused");
    record.fields.push_back({"cause", cause(task)});
    add_exit_status(record, task);
    add(std::move(record), {});
  }

  void describe(const state::Altered<Task>& altered) {
    if (altered.removed()) return;
    const Task& task = *altered.after;
    // Only the first explanation: it changes with the number of nodes, and `service ps` has it.
    if (state::needs_node(task) && !task.status.err.empty() &&
        (altered.created() || altered.before->status.err.empty())) {
      LogRecord record = task_record("task cannot be scheduled", task, task.status.err);
      record.component = "scheduler";
      add(std::move(record), {}, task.id);
    }
    if (const auto old = draft.task(task.replaces); old && altered.created()) {
      const auto service = draft.service(task.service_id);
      const bool makes_room =
          std::ranges::any_of(draft.base().waiting_tasks(), [&](const auto& group) {
            const auto waiting = draft.task(*group.second.begin());
            return waiting && waiting->status.reason == TaskReason::kAwaitsMoves;
          });
      LogRecord record = task_record("task moved", *old,
                                     makes_room ? "another task needs its room"
                                     : service && service->is_rebalancing ? kRequestedByClient
                                                                          : "its node is back");
      record.fields.push_back({"new_task", task.id});
      record.fields.push_back({"new_hostname", hostname(task.node_id)});
      add(std::move(record), {}, task.id);
    }
    if (altered.before && task.desired_state < altered.before->desired_state)
      add(task_record("task resumed", task, "its node is back"), {});
    if (altered.created() || altered.before->desired_state >= TaskState::kShutdown ||
        task.desired_state != TaskState::kShutdown || task.status.state < TaskState::kAssigned)
      return;
    const auto service = draft.service(task.service_id);
    if (service && orchestrator::is_global(*service)) describe_global(task, *service);
  }

  void describe(const state::Altered<Node>& altered) {
    const Node& node = altered.object();
    const auto line = [&](Literal message, std::string_view reason) {
      add(node_record(message, node, reason), {object_id(node.id)});
    };
    if (altered.created())
      return line("node joined",
                  node.spec.role == NodeRole::kManager || is_manager_candidate(node.spec.labels)
                      ? "it has the manager token"
                      : "it has the worker token");
    if (altered.removed())
      return line("node removed", never_started.contains(node.id)
                                      ? "it could not start after joining"
                                      : kRequestedByClient);
    const NodeSpec& before = altered.before->spec;
    const auto own = role_reasons.find(node.id);
    const std::string_view role_reason =
        own != role_reasons.end() ? std::string_view(own->second) : kRequestedByClient;
    if (node.spec.role > before.role) line("node promoted", role_reason);
    if (node.spec.role < before.role)
      line("node demoted",
           liveness.info_of(node.id).has_left ? "it left the cluster" : role_reason);
    if (node.spec.availability == before.availability) return;
    if (node.spec.availability == NodeAvailability::kDrain)
      return line("node drained", kRequestedByClient);
    if (node.spec.availability == NodeAvailability::kPause)
      return line("node paused", kRequestedByClient);
    line("node activated", kRequestedByClient);
  }

  bool has_failed_over(const VolumeCopy& old) const {
    return std::ranges::any_of(draft.copies_named(old.name), [&](const auto& one) {
      return one->failed_over && one->failed_over->old_copy == set_aside_name(old);
    });
  }

  void describe(const state::Altered<VolumeCopy>& altered) {
    const VolumeCopy& copy = altered.object();
    const auto line = [&](Literal message, std::string_view reason) {
      add({LogLevel::kInfo,
           "scheduler",
           message,
           {{"volume", copy.name}, {"hostname", copy.hostname}, {"reason", reason}}},
          {object_id(copy.id)});
    };
    const bool was_bound = altered.before && altered.before->state == CopyState::kBound;
    if (altered.removed()) {
      if (was_bound) line("volume unbound", "its node does not have it");
    } else if (altered.created() || altered.before->state != copy.state) {
      if (copy.state == CopyState::kBound)
        line("volume bound", copy.promoted_from.empty() ? "a task mounts it"
                             : copy.failed_over ? "failover from " + copy.failed_over->hostname
                                                : "mirror promoted");
      if (const auto verdict = copy.set_aside ? copy.set_aside->verdict : std::nullopt;
          verdict && copy.state == CopyState::kAbandoned)
        line("volume set aside", "another copy is used since the restore; this one is " +
                                     std::string(to_string(verdict->kinship)) + ", by the rule " +
                                     std::string(to_string(verdict->rule)));
      else if (copy.state == CopyState::kAbandoned)
        line("volume abandoned", altered.before && altered.before->stops_tasks() ? "it has moved"
                                 : has_failed_over(copy) ? "failover"
                                                         : kRequestedByClient);
    } else if (const bool is_armed = copy.failover.state == FailoverState::kArmed;
               is_armed != (altered.before->failover.state == FailoverState::kArmed)) {
      if (is_armed) line("failover armed", "its node has a lease");
      if (!is_armed)
        line("failover disarmed", copy.failover.obstacle.empty()
                                      ? "no lease is wanted or possible now"
                                      : copy.failover.obstacle);
    } else if (copy.is_discarded() && !altered.before->is_discarded()) {
      line("volume discarded", to_string(copy.discard_reason));
    } else if (copy.move && !altered.before->move) {
      line("moving volume", copy.move->is_drain ? "node drained" : kRequestedByClient);
    } else if (!copy.move && altered.before->move) {
      line("volume stays", copy.move_error.empty()
                               ? "its move is not needed or not possible any more"
                               : copy.move_error);
    } else if (copy.mirrors.size() > altered.before->mirrors.size()) {
      line("mirroring volume",
           "a mirror is wanted; it will be on " + hostname(copy.mirrors.back().node_id));
    }
  }

  void describe_stage(const Service& service, const Service* before) {
    if (!service.rollout || service.rollout->stage == RolloutStage::kPending) return;
    const Rollout& rollout = *service.rollout;
    if (before != nullptr && before->rollout &&
        before->rollout->stage_in(rollout.release) == rollout.stage)
      return;
    add({LogLevel::kInfo,
         "orchestrator",
         "service changed its stage",
         {{"service", service.spec.name},
          {"release", rollout.release},
          {"stage", to_string(rollout.stage)},
          {"reason", reason_for_stage(rollout)}}},
        {object_id(service.id)});
  }

  void describe(const state::Altered<Service>& altered) {
    if (altered.after) describe_stage(*altered.after, altered.before.get());
    if (altered.created() || altered.removed() || !altered.after->update_status) return;
    const Service& service = *altered.after;
    const UpdateStatus& status = *service.update_status;
    const auto& before = altered.before->update_status;
    const bool is_same_update = before && before->started_at == status.started_at;
    if (is_same_update && before->state == status.state) return;
    const bool resumed = is_same_update && is_update_paused(*altered.before);
    const auto line = [&](Literal message, std::string_view reason) {
      add({LogLevel::kInfo,
           "orchestrator",
           message,
           {{"service", service.spec.name},
            {"image", service.spec.task->container.image},
            {"reason", reason}}},
          {object_id(service.id)});
    };
    switch (status.state) {
      case UpdateState::kNone:
        return;
      case UpdateState::kUpdating:
        return resumed ? line("update resumed", kRequestedByClient)
                       : line("update started", "tasks are out of date");
      case UpdateState::kRollbackStarted:
        return resumed ? line("rollback resumed", kRequestedByClient)
                       : line("rollback started", status.message);
      case UpdateState::kPaused:
        return line("update paused", status.message);
      case UpdateState::kRollbackPaused:
        return line("rollback paused", status.message);
      case UpdateState::kCompleted:
        return line("update completed", "no task is out of date");
      case UpdateState::kRollbackCompleted:
        return line("rollback completed", "no task is out of date");
    }
  }

  void describe(const state::Altered<StackRelease>& altered) {
    if (!altered.after) return;
    const StackRelease& release = *altered.after;
    for (size_t i = 0; altered.created() && i < release.plans.size(); ++i) {
      if (release.plans[i].change == ServiceChange::kNone) continue;
      add({LogLevel::kInfo,
           "orchestrator",
           "release acts on a service",
           {{"service", release.services[i].name},
            {"release", release.number},
            {"reason", to_string(release.plans[i].change)}}},
          {object_id(release.id)});
    }
    if (altered.created() && release.goes_forward())
      add({LogLevel::kWarn,
           "orchestrator",
           "going forward again",
           {{"stack", release.stack},
            {"release", release.restored_number},
            {"reason", "the old version crashes, too: " + release.forward_cause}}},
          {object_id(release.id)});
    if (altered.before && altered.before->phase == release.phase) {
      if (altered.before->trial.state == release.trial.state) return;
      const char* const reason = release.trial.state == TrialState::kEndedCrashing
                                     ? "a changed service was crashing"
                                     : "no changed service was crashing";
      return add({LogLevel::kInfo,
                  "orchestrator",
                  "trial ended",
                  {{"stack", release.stack}, {"release", release.number}, {"reason", reason}}},
                 {object_id(release.id)});
    }
    const LogFields fields{{"stack", release.stack},
                           {"release", release.number},
                           {"phase", to_string(release.phase)},
                           {"reason", release.cause}};
    add({LogLevel::kInfo, "orchestrator", "release changed its phase", fields},
        {object_id(release.id)});
  }

  template <class T>
  void describe(const state::Altered<T>&) {}
};

}  // namespace

Completions DecisionLog::describe(const state::Draft& draft,
                                  const std::vector<orchestrator::RestartDecision>& restarts,
                                  const std::set<NodeId>& never_started,
                                  const std::map<NodeId, const char*>& role_reasons) const {
  DraftDescriber describer{draft, liveness_, never_started, role_reasons};
  // Causes before their effects: nodes and updates, then old tasks, then new ones.
  draft.each_change([&]<class T>(const state::Altered<T>& altered) {
    if constexpr (!std::is_same_v<T, Task>) describer.describe(altered);
  });
  for (const orchestrator::RestartDecision& decision : restarts) describer.describe(decision);
  draft.each_change([&]<class T>(const state::Altered<T>& altered) {
    if constexpr (std::is_same_v<T, Task>) describer.describe(altered);
  });
  return std::move(describer.lines);
}

void DecisionLog::log_liveness(Step& step, const std::vector<NodeId>& unconfirmed) {
  const state::Liveness& states = liveness_.states();
  for (const NodeId id :
       states.changed_since(std::exchange(seen_liveness_changes_, states.changes()))) {
    const auto node = tables_.node(id);
    const NodeState current = states.of(id);
    if (!node || current == NodeState::kUnknown) continue;
    NodeState& last = states_.try_emplace(id, NodeState::kReady).first->second;
    if (std::exchange(last, current) == current || failed_in_earlier_term(id)) continue;
    const Literal message = current == NodeState::kReady  ? Literal("node is back")
                            : current == NodeState::kDown ? Literal("node is down")
                                                          : Literal("node is disconnected");
    step.out.add(Log{node_record(message, *node, state_cause(liveness_.info_of(id), current))});
  }
  for (const NodeId id : unconfirmed) {
    const auto node = tables_.node(id);
    if (!node) continue;
    LogRecord record =
        node_record("gossip does not confirm a node", *node,
                    reason_text(wire::NodeStatusReason::kGossipSilent, gossip_port_));
    record.level = LogLevel::kWarn;
    step.out.add(Log{std::move(record)});
  }
}

// Gossip lost the node so long before this term that the previous leader has logged it. If the node
// still has tasks, there was no such leader.
bool DecisionLog::failed_in_earlier_term(NodeId node) const {
  const LivenessInfo info = liveness_.info_of(node);
  const bool is_gone = info.gossip == GossipState::kDead || info.gossip == GossipState::kLeft;
  return is_gone && !info.last_contact && info.gossip_since + kSessionTimeout < info.known_since &&
         std::ranges::none_of(
             tables_.tasks_of_node(node),
             [](const state::Ref<Task>& task) {
               return task->desired_state <= TaskState::kRunning;
             });
}

}  // namespace es::node
