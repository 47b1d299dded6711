#include "core/orchestrator/commands/service_commands.h"

#include <algorithm>
#include <utility>

#include "core/allocator/allocator.h"
#include "core/allocator/ports.h"
#include "core/base/ascii.h"
#include "core/base/result.h"
#include "core/model/dependency.h"
#include "core/model/floating_address.h"
#include "core/model/service.h"
#include "core/model/task_volumes.h"
#include "core/orchestrator/commands/file_rules.h"
#include "core/orchestrator/commands/guest_rules.h"
#include "core/orchestrator/commands/label_rules.h"
#include "core/orchestrator/commands/preconditions.h"
#include "core/orchestrator/commands/release_commands.h"
#include "core/orchestrator/commands/size.h"
#include "core/orchestrator/commands/validate.h"
#include "core/orchestrator/commands/volume_commands.h"
#include "core/orchestrator/commands/warnings.h"
#include "core/orchestrator/deploy_outcome.h"
#include "core/orchestrator/image_inventory.h"
#include "core/orchestrator/image_pins.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/trial.h"
#include "core/orchestrator/scheduled_job.h"
#include "core/orchestrator/slot.h"
#include "core/state/affinity.h"
#include "core/state/bounds.h"
#include "core/state/draft.h"
#include "core/state/growth.h"
#include "core/volumes/groups.h"
#include "core/wire/codec.h"

namespace es::orchestrator {

namespace {

using state::Draft;
using state::Ref;

// Limit for all services together. With the history of each slot, the tables contain several times
// as many tasks, which must stay below state::kMaxRows.
constexpr uint64_t kMaxClusterReplicas = 10'000;
// Limit for the tables after a rollback or scaling, which must also work in a full cluster.
constexpr size_t kMaxStateBytesWithReserve = state::kMaxStateBytes + state::kReservedStateBytes;

// `spec` is about to replace the specification with its name, if there is one. A dependency need
// not exist yet. Errors: kInvalid.
Status check_dependencies(const state::Draft& draft, const ServiceSpec& spec) {
  if (!has_dependencies(spec.task->container.labels)) return {};
  DependencyGraph graph;
  for (const state::Ref<Service>& other : draft.services())
    graph[other->spec.name] = dependencies_of(other->spec.task->container.labels);
  graph[spec.name] = dependencies_of(spec.task->container.labels);
  std::vector<std::string> order;
  return append_in_start_order(graph, spec.name, order);
}

uint64_t replicas_of(const ServiceSpec& spec) {
  return spec.mode.global || spec.mode.global_job ? 0 : slot_count_of(spec.mode);
}

// Returns the size of the parts that can have any length. Scaling does not change it.
size_t unbounded_bytes(ServiceSpec spec) {
  spec.mode = {};
  spec.update = {};
  spec.rollback = {};
  return wire::encoded_size(spec);
}

// Checks the size of the changed service, and reserves the growth of the tables.
Status reserve_for_service(const CommandContext& context, const Draft& draft, const Service& before,
                           const Service& after, size_t bound_bytes) {
  ES_CHECK(checked_size(after));
  return reserve_state_bytes(context, state::growth_bytes(draft.base(), before, after),
                             bound_bytes);
}

// The tables are limited, and a service that does not fit must not block other requests. If an
// automatic rollback has led to too many replicas, their number may still be reduced.
Status check_replica_limit(const Draft& draft, ServiceId id, const ServiceSpec& spec) {
  uint64_t replicas = replicas_of(spec);
  const Ref<Service> before = draft.service(id);
  if (before && replicas <= replicas_of(before->spec)) return {};
  for (const Ref<Service>& other : draft.services()) {
    if (other->id != id) replicas += replicas_of(other->spec);
  }
  if (replicas <= kMaxClusterReplicas) return {};
  return over_limit("all services together would have " + std::to_string(replicas) +
                    " replicas; the limit is " + std::to_string(kMaxClusterReplicas));
}

Status check_networks(const Draft& draft, const ServiceSpec& spec) {
  for (const NetworkAttachmentConfig& one : spec.task->networks) {
    const auto id = NetworkId::parse(one.target);
    if (!id) continue;  // a predefined one
    const Ref<Network> network = draft.find<Network>(*id);
    if (!network) return not_found("network " + one.target + " not found");
    if (network->spec.ingress)
      return precondition("Service cannot be explicitly attached to the ingress network \"" +
                          network->spec.name + "\"");
  }
  return {};
}

// Continues a paused update, like Docker.
void resume_update(Service& service) {
  if (!is_update_paused(service)) return;
  UpdateStatus& status = *service.update_status;
  const bool rolls_back = status.state == UpdateState::kRollbackPaused;
  status.state = rolls_back ? UpdateState::kRollbackStarted : UpdateState::kUpdating;
  status.message = rolls_back ? "rollback in progress" : "update in progress";
}

// A new spec starts an update, and the old one is kept for a rollback. The kept one stays if the
// current spec has not shown that it works, or if the same spec is sent again
// (docs/internals/design/releases.md#going-back). `outcome`: of the current spec.
void apply_spec(Service& service, const ServiceSpec& spec, DeployOutcome outcome) {
  const bool keeps_previous =
      may_roll_back(service) ||
      (outcome != DeployOutcome::kSucceeded && service.previous_spec &&
       !service.has_previous_failed && service.previous_spec->task != service.spec.task);
  const bool keeps_task = spec.task == service.spec.task;
  if (keeps_previous) service.previous_spec->mode = spec.mode;
  if (may_roll_back(service) && keeps_task) {
    service.spec = spec;
    return;
  }
  if (spec == service.spec) return resume_update(service);
  service.update_status.reset();
  if (!keeps_task) service.is_rebalancing = false;  // the update places all tasks anew
  if (!keeps_task) service.has_spec_failed = false;
  ServiceSpec before = std::exchange(service.spec, spec);
  const Version before_version = std::exchange(service.spec_version, service.meta.version);
  if (keeps_previous) return;
  service.previous_spec = std::move(before);
  service.previous_spec_version = before_version;
  service.has_previous_failed = outcome == DeployOutcome::kFailed;
}

// Returns why the tasks of the service do not move; null: they can.
const char* why_immovable(const Draft& draft, const Service& service) {
  if (is_job(service)) return "it is a job";
  if (is_global(service)) return "it is global";
  if (state::shares_network(draft, service.spec)) return "it shares a network with another service";
  if (is_update_in_progress(service)) return "it is being updated; try again afterwards";
  if (is_update_paused(service)) return "its update is paused; finish or roll back that first";
  if (service.spec.task->restart.condition == RestartCondition::kNone)
    return "its restart condition is none";
  const bool has_state = std::ranges::any_of(
      draft.tasks_of_service(service.id),
      [](const Ref<Task>& task) { return is_serving(task->status) && is_stateful(*task); });
  return has_state ? "its tasks write to a volume or to a directory of their node" : nullptr;
}

}  // namespace

Result<CommandResult> create_service(const CreateService& command, Draft& draft,
                                     const CommandContext& context) {
  ES_CHECK(validate(command.spec));
  ES_CHECK(check_service_labels(draft, command.spec, nullptr));
  ES_CHECK(check_networks(draft, command.spec));
  ES_CHECK(check_files(draft, command.spec));
  ES_CHECK(check_dependencies(draft, command.spec));
  ES_CHECK(allocator::check_static_addresses(draft, {}, command.spec));
  if (command.spec.endpoint) ES_CHECK(allocator::check_ports(draft, {}, *command.spec.endpoint));
  for (const Ref<Service>& other : draft.services()) {
    const bool is_taken = equal_ignoring_case(other->spec.name, command.spec.name);
    if (is_taken) return name_conflict("service", other->spec.name);
  }
  if (state::is_full<Service>(draft))
    return over_limit("the cluster has reached its limit of " + std::to_string(state::kMaxRows) +
                      " services");
  ES_CHECK(check_replica_limit(draft, ServiceId(), command.spec));
  Service service;
  service.id = ServiceId::draw(context.prng);
  service.spec = command.spec;
  if (is_job(service)) on_job_changed(draft, nullptr, service, context.wall);
  ES_TRY(const size_t bytes, checked_size(service));
  ES_CHECK(reserve_state_bytes(context, static_cast<int64_t>(bytes), state::kMaxStateBytes));
  CommandResult result{service.id.to_string(), warnings_about(service.spec, draft)};
  std::ranges::move(volumes::mirror_warnings(service.spec), std::back_inserter(result.warnings));
  apply_mirror_labels(draft, nullptr, service);
  mark_superseded_images(draft, service, service);
  draft.put(std::move(service));
  return result;
}

Result<CommandResult> roll_back(const Service& before, Draft& draft,
                                const CommandContext& context) {
  if (!before.previous_spec)
    return precondition("service " + before.spec.name + " does not have a previous spec");
  if (before.has_previous_failed)
    return precondition("the previous spec of service " + before.spec.name +
                        " has never run for its monitor period; update the service instead");
  ES_CHECK(check_replica_limit(draft, before.id, *before.previous_spec));
  ES_CHECK(check_files(draft, *before.previous_spec));
  ES_CHECK(check_dependencies(draft, *before.previous_spec));
  if (before.previous_spec->endpoint)
    ES_CHECK(allocator::check_ports(draft, before.id, *before.previous_spec->endpoint));
  ES_CHECK(allocator::check_static_addresses(draft, before.id, *before.previous_spec));
  Service after = before;
  std::swap(after.spec, *after.previous_spec);
  std::swap(after.spec_version, after.previous_spec_version);
  after.is_spec_repeated = after.has_spec_failed = false;
  after.has_previous_failed = before.spec.task != after.spec.task &&
                              outcome_of(draft, before, context.wall) != DeployOutcome::kSucceeded;
  if (after.job_status) {
    on_job_changed(draft, &before, after, context.wall);
  } else {
    after.update_status = UpdateStatus{.state = UpdateState::kRollbackStarted,
                                       .started_at = context.wall,
                                       .completed_at = {},
                                       .message = "manually requested rollback"};
  }
  ES_CHECK(reserve_for_service(context, draft, before, after, kMaxStateBytesWithReserve));
  CommandResult result{before.id.to_string(), warnings_about(after.spec, draft)};
  apply_mirror_labels(draft, &before, after);
  draft.put(std::move(after));
  return result;
}

Result<CommandResult> change_service(const Service& before, const ServiceSpec& spec, Draft& draft,
                                     const CommandContext& context) {
  if (spec.name != before.spec.name) return unsupported("renaming services is not supported");
  if (!same_mode(spec.mode, before.spec.mode))
    return unsupported("service mode change is not allowed");
  ES_CHECK(check_service_labels(draft, spec, &before.spec));
  ES_CHECK(check_networks(draft, spec));
  ES_CHECK(check_files(draft, spec));
  ES_CHECK(check_dependencies(draft, spec));
  if (spec.endpoint) ES_CHECK(allocator::check_ports(draft, before.id, *spec.endpoint));
  ES_CHECK(allocator::check_static_addresses(draft, before.id, spec));
  ES_CHECK(check_replica_limit(draft, before.id, spec));

  Service after = before;
  apply_spec(after, spec, outcome_of(draft, before, context.wall));
  after.is_spec_repeated = spec == before.spec;
  if (after.job_status) on_job_changed(draft, &before, after, context.wall);
  const bool scales = after.spec.task == before.spec.task &&
                      unbounded_bytes(after.spec) <= unbounded_bytes(before.spec);
  ES_CHECK(reserve_for_service(context, draft, before, after,
                               scales ? kMaxStateBytesWithReserve : state::kMaxStateBytes));
  CommandResult result{before.id.to_string(), warnings_about(after.spec, draft)};
  apply_mirror_labels(draft, &before, after);
  std::ranges::move(volumes::mirror_warnings(spec), std::back_inserter(result.warnings));
  mark_superseded_images(draft, before, after);
  draft.put_update(std::move(after));
  return result;
}

Result<CommandResult> update_service(const UpdateService& command, Draft& draft,
                                     const CommandContext& context) {
  const Ref<Service> before = draft.service(command.id);
  if (!before) return not_found("service " + command.id.to_string() + " not found");
  if (!command.rollback) ES_CHECK(validate(command.spec));
  if (!is_current(draft, before, command.version)) return out_of_sequence();
  if (!command.rollback || before->previous_spec) {
    const ServiceSpec& next = command.rollback ? *before->previous_spec : command.spec;
    ES_CHECK(check_shared_network(draft, next));
    if (!before->spec.labels.contains(kFollowLabel)) ES_CHECK(check_only_follower(draft, next));
  }
  ES_TRY(CommandResult result, command.rollback
                                   ? roll_back(*before, draft, context)
                                   : change_service(*before, command.spec, draft, context));
  // The update has the effect that it has in Swarm, whatever a release or `stack stop` has done.
  Service after = *draft.service(command.id);
  if (after.spec != before->spec)
    end_trial(draft, label_value(before->spec.labels, kStackLabel), context.wall);
  if (after.stopped_by == StoppedBy::kUser) after.stopped_by = StoppedBy::kNobody;
  if (after.spec.task != before->spec.task || is_job(after)) {
    leave_release(draft, after);
    after.rollout.reset();
    after.stopped_by = StoppedBy::kNobody;
    after.is_skipped = false;
  } else if (const Releases releases =
                 releases_of(draft, label_value(after.spec.labels, kStackLabel));
             !releases.empty() && is_under_way(releases.back()->phase)) {
    result.warnings.push_back("a release of its stack is under way, and may undo this change");
  }
  const bool is_same_image = after.spec.task->container.image == before->spec.task->container.image;
  draft.put(std::move(after));
  if (command.awaits_pin)
    await_pin(draft, *draft.service(command.id),
              is_same_image ? PinRule::kIfAlike : PinRule::kFirstTask);
  if (!command.rollback) remove_unused_versions(draft);
  return result;
}

Result<CommandResult> remove_service(const RemoveService& command, Draft& draft,
                                     const CommandContext& context) {
  const Ref<Service> service = draft.service(command.id);
  if (!service) return not_found("service " + command.id.to_string() + " not found");
  if (service->spec.labels.contains(kStackLabel) && !is_one_off(*service->spec.task)) {
    // Going back would not bring a service back that the release lacks, such as the template of `stack run`.
    const std::string stack = label_value(service->spec.labels, kStackLabel);
    const Releases releases = releases_of(draft, stack);
    if (!releases.empty() &&
        std::ranges::contains(releases.back()->services, service->spec.name, &ServiceSpec::name))
      end_trial(draft, stack, context.wall);
    remember_image(draft, service->spec);
  }
  leave_release(draft, *service);
  draft.remove(command.id);
  remove_unused_releases(draft, label_value(service->spec.labels, kStackLabel));
  return CommandResult{command.id.to_string(), {}};
}

Result<CommandResult> rebalance_service(const RebalanceService& command, Draft& draft) {
  std::vector<Ref<Service>> services{draft.service(command.id)};
  if (command.id.empty()) {
    services = draft.services();
    std::erase_if(services, [&](const Ref<Service>& one) { return why_immovable(draft, *one); });
  } else if (!services.front()) {
    return not_found("service " + command.id.to_string() + " not found");
  } else if (const char* why = why_immovable(draft, *services.front())) {
    return precondition("service " + services.front()->spec.name + " cannot be rebalanced: " + why);
  }
  for (const Ref<Service>& service : services) {
    Service requested = *service;
    requested.is_rebalancing = true;
    draft.put(std::move(requested));
  }
  return CommandResult{command.id.to_string(), {}};
}

}  // namespace es::orchestrator
