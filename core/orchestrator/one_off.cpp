#include "core/orchestrator/one_off.h"

#include <algorithm>

#include "core/model/container_name.h"
#include "core/model/placeholders.h"
#include "core/model/task_volumes.h"
#include "core/orchestrator/commands/service_commands.h"
#include "core/orchestrator/releases/service_changes.h"
#include "core/orchestrator/slot.h"
#include "core/state/constraint.h"
#include "core/state/new_task.h"

namespace es::orchestrator {

namespace {

bool can_run_one_off(const state::Draft& draft, const state::Liveness& liveness, NodeId id) {
  const state::Ref<Node> node = draft.node(id);
  return node && liveness.of(id) == NodeState::kReady &&
         node->spec.availability == NodeAvailability::kActive;
}

// Returns the newest task of the service's first slot that has had a node which the service may
// still use, or else a made-up one.
Task model_task_of(const state::Draft& draft, const state::Liveness& liveness,
                   const Service& service) {
  for (const Slot& slot : slots_of(service, draft.tasks_of_service(service.id))) {
    if (is_global(service) && !can_run_one_off(draft, liveness, slot.key.node)) continue;
    const auto found = std::find_if(slot.tasks.rbegin(), slot.tasks.rend(), [&](const auto& task) {
      const state::Ref<Node> node = draft.node(task->node_id);
      return node && state::meets_constraints(service.spec.task->placement.constraints, *node);
    });
    if (found != slot.tasks.rend()) return **found;
  }
  Task task = state::new_task_of(service, {}, {});
  task.slot = 1;
  return task;
}

// The copy has another name and slot, so placeholders and anonymous volumes would give it other data.
Status share_data_of(const state::Draft& draft, const state::Liveness& liveness,
                     const Service& service, TaskSpec& spec) {
  Task model = model_task_of(draft, liveness, service);
  model.service_labels = service.spec.labels;
  const state::Ref<Node> node = draft.node(model.node_id);
  ContainerSpec resolved;
  resolved.mounts = spec.container.mounts;
  ES_CHECK(replace_placeholders(
      resolved,
      placeholder_values(model, model.node_id, node ? node->description : NodeDescription())));
  spec.container.mounts = std::move(resolved.mounts);
  const bool has_anonymous = model.status.container.has_kept_volumes;
  spec.container.labels[kOneOffLabel] = has_anonymous ? anonymous_volume_prefix(model) : "";
  const bool has_several_copies = is_global(service) || slot_count_of(service.spec.mode) > 1;
  if (node && (has_anonymous || (has_several_copies && mounts_data(spec))))
    spec.placement.constraints.push_back("node.id==" + node->id.to_string());
  return {};
}

}  // namespace

Result<CommandResult> run_one_off(const RunOneOff& command, state::Draft& draft,
                                  const CommandContext& context) {
  const state::Ref<Service> service = draft.service(command.id);
  if (!service) return not_found("service " + command.id.to_string() + " not found");
  if (is_one_off(*service->spec.task)) {
    draft.put_update(*service);
    return CommandResult{command.id.to_string(), {}};
  }
  // Labels, aliases and the host name could bring the copy traffic. Reservations, devices and
  // dependencies could keep it from starting beside the original, or where that cannot start.
  ServiceSpec spec;
  spec.name = command.name;
  spec.labels = service->spec.labels;
  std::erase_if(spec.labels, [](const auto& label) { return label.first != kStackLabel; });
  spec.mode.replicated_job = ReplicatedJobMode{1, 1};
  spec.endpoint = EndpointSpec{"dnsrr", {}};
  TaskSpec& task = spec.task.own() = *service->spec.task;
  ContainerSpec& container = task.container;
  std::erase_if(container.labels,
                [](const auto& label) { return !label.first.starts_with("edgeswarm."); });
  for (const char* label :
       {kContainerNameLabel, kDependsOnLabel, kDevicesLabel, kSharedDevicesLabel})
    container.labels.erase(label);
  // A guest must still wait for the tunnel.
  for (const Dependency& one : dependencies_of(service->spec.task->container.labels)) {
    if (one.service == network_owner_of(task) && one.is_required)
      container.labels[kDependsOnLabel] = one.service + ":" + std::string(to_string(one.condition));
  }
  for (NetworkAttachmentConfig& network : task.networks) network.aliases.clear();
  if (!command.args.empty()) container.args = command.args;
  container.hostname.clear();
  container.init = true;
  container.health_check = HealthCheck{{"NONE"}};
  task.resources.reservations = {};
  task.restart.condition = RestartCondition::kNone;
  ES_CHECK(share_data_of(draft, context.liveness, *service, task));
  // A replicated job would bind the data of a global service to the node of this one command.
  const bool is_pinned = task.placement != service->spec.task->placement;
  if (is_global(*service) && is_pinned) {
    spec.mode = {};
    spec.mode.global_job.emplace();
  }
  return create_service({std::move(spec)}, draft, context);
}

void OneOffSupervisor::supervise(Round& round, ServiceId id) {
  const state::Ref<Service> service = round.draft.service(id);
  if (!service || !is_one_off(*service->spec.task)) {
    renewals_.erase(id);
    return;
  }
  const std::pair seen(service->meta.version, round.now);
  auto& renewal = renewals_.try_emplace(id, seen).first->second;
  if (renewal.first != seen.first) renewal = seen;
  if (round.now >= renewal.second + kOneOffTtl) {
    size_t state_bytes = 0;
    static_cast<void>(
        remove_service({id}, round.draft, {round.liveness, round.wall, round.prng, state_bytes}));
    return;
  }
  round.wake_at(renewal.second + kOneOffTtl);
  const auto is_over = [&](const state::Ref<Task>& task) {
    return is_terminal(task->status.state) || is_on_invalid_node(round, *task) ||
           state::move_phase_of(round.draft, *task) >= MovePhase::kStopping;
  };
  if (std::ranges::any_of(round.draft.tasks_of_service(id), is_over))
    edit_service(round.draft, id, [](Service& one) { one.stopped_by = StoppedBy::kUser; });
}

}  // namespace es::orchestrator
