#include "core/orchestrator/releases/service_changes.h"

#include <algorithm>

#include "core/allocator/ports.h"
#include "core/base/text.h"
#include "core/model/feature_level.h"
#include "core/model/static_address.h"
#include "core/model/task_volumes.h"
#include "core/orchestrator/commands/service_commands.h"
#include "core/orchestrator/image_pins.h"
#include "core/orchestrator/releases/ended_slots.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/service_progress.h"
#include "core/orchestrator/releases/stack_removal.h"
#include "core/orchestrator/slot.h"
#include "core/orchestrator/slot_versions.h"
#include "core/state/data_use.h"

namespace es::orchestrator {

namespace {

using state::Draft;
using state::Ref;

// Returns true if the old program might not read what the new one writes. Only a node knows whether
// a bind mount is a directory, and whether the image declares a volume.
bool has_data(const Draft& draft, const Service& service, const TaskSpec& next) {
  bool is_known = false;
  for (const Ref<Task>& task : draft.tasks_of_service(service.id)) {
    if (task->spec == service.spec.task && task->status.container.has_kept_volumes) return true;
    if (task->status.container.storage == Storage::kUnknown ||
        (task->spec != service.spec.task && !container_runs(task->status)))
      continue;
    if (is_stateful(*task)) return true;
    is_known = is_known || task->spec->container.mounts == next.container.mounts;
  }
  for (const Mount& mount : next.container.mounts) {
    for (const Ref<VolumeCopy>& copy : draft.copies_named(mount.source)) {
      if (!mount.read_only && copy->state == CopyState::kBound) return true;
    }
  }
  return !is_known && may_be_stateful(next);
}

bool has_new_version_started(const Draft& draft, const Service& service) {
  if (service.started_version == service.spec_version) return true;
  // A lower level does not store the start, and a short history lacks the crashed task.
  const bool is_stored = draft.base().feature_level() >= kSlotVersionLevel;
  return std::ranges::any_of(draft.tasks_of_service(service.id), [&](const Ref<Task>& task) {
    return task->spec_version == service.spec_version &&
           (may_have_started(*task) || (!is_stored && task->status.restarts.failure_streak > 0));
  });
}

// A task stays in the state `starting` until its health check has passed once.
bool has_never_passed_check(const Draft& draft, const Service& service) {
  // The version of a replaced release has not run long enough to say anything.
  if (service.rollout && service.rollout->undo == UndoAction::kRollBack &&
      service.rollout->stage != RolloutStage::kPending)
    return service.rollout->ignores_check;
  bool has_tried = false;
  for (const Ref<Task>& task : draft.tasks_of_service(service.id)) {
    const TaskStatus& status = task->status;
    if (task->spec->container != service.spec.task->container || !status.container.has_health_check)
      continue;
    if (!has_advisory_health(*task) || status.state == TaskState::kRunning) return false;
    if (status.state == TaskState::kShutdown && !is_unhealthy(status)) return false;
    has_tried = has_tried || is_unhealthy(status) || container_runs(status);
  }
  return has_tried;
}

// Returns true if the service has this version from a replaced release, or from add_service(), and
// should go on with it.
bool has_begun(const Service& service, const ServiceSpec& spec, const ServicePlan& plan) {
  if (!service.rollout || service.is_skipped || !is_same_version(spec, service.spec)) return false;
  if (spec.task->container.login != service.spec.task->container.login) return false;
  const RolloutStage stage = service.rollout->stage;
  if (plan.is_step) return stage == RolloutStage::kPending || awaits_verdict(stage);
  return !is_undone(stage);
}

// `after` has just got a new specification, and so a previous one.
bool has_way_back(const Draft& draft, const Service& before, const Service& after, bool is_step) {
  if (!after.previous_spec || after.has_previous_failed) return false;
  // If the present version has not worked, the previous one is older than what has written the data.
  return is_step || is_same_program_and_data(*after.previous_spec->task, *before.spec.task) ||
         !has_data(draft, before, *after.spec.task);
}

bool publishes_port(const ServiceSpec& spec, const PublishedPort& port) {
  return port.published != 0 && spec.endpoint &&
         std::ranges::count(spec.endpoint->ports, key_of(port), key_of) > 0;
}

// Changes the specification, and records the way back in the service's rollout.
Result<CommandResult> change_with_undo(Draft& draft, const CommandContext& context,
                                       const StackRelease& release, Service before,
                                       const ServiceSpec& spec, bool is_step) {
  Rollout rollout = before.rollout.value_or(Rollout());
  if (rollout.stage == RolloutStage::kRolledBack)
    rollout = {.handover = rollout.handover};
  else if (!is_undone(rollout.stage))
    rollout.undo = undo_action(draft, release, before, is_step);
  const bool differs = is_step ? !is_same_version(spec, before.spec) : spec != before.spec;
  const bool is_first_change = rollout.undo == UndoAction::kNone && differs;
  ES_TRY(CommandResult result, change_service(before, spec, draft, context));
  edit_service(draft, before.id, [&](Service& after) {
    if (is_first_change)
      rollout.undo = has_way_back(draft, before, after, is_step) ? UndoAction::kRollBack
                                                                 : UndoAction::kKeepWithoutWayBack;
    else if (rollout.undo == UndoAction::kRollBack)
      after.previous_spec = before.previous_spec;
    after.rollout = rollout;
  });
  return result;
}

// Returns the services among which the release may move a port.
std::vector<Ref<Service>> port_holders(const Draft& draft, const StackRelease& release) {
  std::vector<Ref<Service>> services = services_of(draft, release.stack);
  std::ranges::copy(departing_services(draft, release), std::back_inserter(services));
  std::ranges::copy(arriving_services(draft, release), std::back_inserter(services));
  return services;
}

// Takes the ports of `spec` from each other one of these for which gives_up(service, port).
template <class GivesUp>
Status take_ports(Draft& draft, const CommandContext& context, const StackRelease& release,
                  const ServiceSpec& spec, GivesUp gives_up) {
  if (!spec.endpoint || spec.endpoint->ports.empty()) return {};
  for (const Ref<Service>& other : port_holders(draft, release)) {
    const auto is_taken = [&](const PublishedPort& port) {
      return other->spec.name != spec.name && publishes_port(spec, port) && gives_up(*other, port);
    };
    ServiceSpec rest = other->spec;
    if (rest.endpoint && std::erase_if(rest.endpoint->ports, is_taken) > 0)
      ES_CHECK(change_with_undo(draft, context, release, *other, rest, false));
    if (std::ranges::any_of(other->endpoint.ports, is_taken))
      edit_service(draft, other->id,
                   [&](Service& one) { std::erase_if(one.endpoint.ports, is_taken); });
  }
  return {};
}

// Takes the static addresses of `spec` from each other service of the stack for which
// gives_up(service, address).
template <class GivesUp>
Status take_addresses(Draft& draft, const CommandContext& context, const StackRelease& release,
                      const ServiceSpec& spec, GivesUp gives_up) {
  if (!spec.labels.contains(kAddressesLabel)) return {};
  for (const Ref<Service>& other : services_of(draft, release.stack)) {
    if (other->spec.name == spec.name) continue;
    const std::vector<uint32_t> addresses = addresses_in(other->spec.labels, kAddressesLabel);
    std::vector<std::string> kept;
    for (const uint32_t address : addresses) {
      if (!has_static_address(spec, address) || !gives_up(*other, address))
        kept.push_back(ipv4_text(address));
    }
    if (kept.size() == addresses.size()) continue;
    ServiceSpec rest = other->spec;
    rest.labels[kAddressesLabel] = joined_with(kept, ",");
    if (kept.empty()) rest.labels.erase(kAddressesLabel);
    ES_CHECK(change_with_undo(draft, context, release, *other, rest, false));
  }
  return {};
}

// Returns the test for take_ports(): true if the release takes the port from that service.
auto gives_up_in(const StackRelease& release) {
  return [&release](const Service& other, const PublishedPort& port) {
    const auto next = std::ranges::find(release.services, other.spec.name, &ServiceSpec::name);
    return next == release.services.end() || !publishes_port(*next, port);
  };
}

// Several services can have one port in host mode, so the first need not wait for the turn of the others.
bool changes_to_host_mode(const StackRelease& release, const Service& service,
                          const PublishedPort& port) {
  const auto next = std::ranges::find(release.services, service.spec.name, &ServiceSpec::name);
  return port.mode == PublishMode::kIngress && next != release.services.end() && next->endpoint &&
         std::ranges::any_of(next->endpoint->ports, [&](const PublishedPort& one) {
           return key_of(one) == key_of(port) && one.mode == PublishMode::kHost;
         });
}

// Returns the specification without the ports that claim_ports() takes when its new task serves.
ServiceSpec without_ports_of_others(const Draft& draft, const StackRelease& release, size_t index) {
  ServiceSpec spec = release.services[index];
  const Ref<Service> own = draft.service_by_name(spec.name);
  if (!spec.endpoint || !release.plans[index].has_new_version() || mounts_data(*spec.task) ||
      (own && own->spec.task->container == spec.task->container))
    return spec;
  for (const Ref<Service>& other : port_holders(draft, release)) {
    std::erase_if(spec.endpoint->ports, [&](const PublishedPort& port) {
      return port.mode == PublishMode::kIngress && port.published != 0 &&
             gives_up_in(release)(*other, port) &&
             std::ranges::count(other->endpoint.ports, key_of(port), key_of) > 0;
    });
  }
  return spec;
}

// A step runs, and a version that has failed is tried at once, even if an earlier task was the same.
uint64_t force_update_for(const Draft& draft, const CommandContext& context, const Service& service,
                          bool runs_step) {
  uint64_t counter = service.spec.task->force_update;
  const ServiceProgress progress = progress_of(draft, context.liveness, service, false);
  const bool has_failed = service.has_spec_failed && progress.state == ServiceState::kFailing &&
                          (progress.unhealthy.empty() || !has_never_passed_check(draft, service));
  if (is_job(service) || !(runs_step || has_failed)) return counter;
  for (const Ref<Task>& task : draft.tasks_of_service(service.id))
    counter = std::max(counter, task->spec->force_update);
  return counter + 1;
}

}  // namespace

bool is_same_program_and_data(const TaskSpec& first, const TaskSpec& second) {
  const auto data_mounts_of = [](const TaskSpec& spec) {
    std::set<std::pair<std::string, std::string>> mounts;
    for (const Mount& mount : spec.container.mounts) {
      if (!mount.read_only && mount.type != MountType::kTmpfs)
        mounts.emplace(mount.source, mount.target);
    }
    return mounts;
  };
  return first.container.image == second.container.image &&
         data_mounts_of(first) == data_mounts_of(second);
}

void pause_update(Service& service, const std::string& cause) {
  if (!is_in_state(service, UpdateState::kUpdating)) return;
  if (service.spec.update.value_or(UpdateConfig()).failure_action == FailureAction::kContinue)
    return;
  service.update_status->state = UpdateState::kPaused;
  service.update_status->message = "update paused: " + cause;
}

bool uses_host(const ServiceSpec& spec) {
  const ContainerSpec& container = spec.task->container;
  const TaskSettings settings = task_settings_of(container.labels);
  return !settings.devices.empty() || !settings.device_rules.empty() || settings.privileged ||
         !host_ports_of(spec).empty() || is_attached_to(*spec.task, kHostNetwork) ||
         std::ranges::any_of(container.mounts, [](const Mount& mount) {
           return mount.type == MountType::kBind &&
                  (mount.source.ends_with(".sock") || (mount.source + "/").starts_with("/dev/"));
         });
}

Result<CommandResult> add_service(Draft& draft, const CommandContext& context,
                                  const StackRelease& release, const ServiceSpec& spec) {
  ES_TRY(CommandResult result, create_service({spec}, draft, context));
  if (const std::optional<ServiceId> former = state::former_owner_of_data(draft, spec.name)) {
    Service service = *draft.service_by_name(spec.name);
    draft.remove(std::exchange(service.id, *former));
    draft.put(std::move(service));
    result.id = former->to_string();
  }
  edit_service(draft, *ServiceId::parse(result.id), [&](Service& service) {
    service.stopped_by = StoppedBy::kRelease;
    service.rollout =
        Rollout{.undo = release.is_first ? UndoAction::kKeepWithoutWayBack : UndoAction::kRemove};
  });
  return result;
}

Result<CommandResult> apply_service(Draft& draft, const CommandContext& context,
                                    const StackRelease& release, size_t index) {
  ServiceSpec spec = without_ports_of_others(draft, release, index);
  const ServicePlan& plan = release.plans[index];
  ES_CHECK(take_ports(
      draft, context, release, spec, [&](const Service& other, const PublishedPort& port) {
        return gives_up_in(release)(other, port) || changes_to_host_mode(release, other, port);
      }));
  ES_CHECK(
      take_addresses(draft, context, release, spec, [&](const Service& other, uint32_t address) {
        const auto next = std::ranges::find(release.services, other.spec.name, &ServiceSpec::name);
        return next == release.services.end() || !has_static_address(*next, address);
      }));
  CommandResult result;
  if (!draft.service_by_name(spec.name)) {
    ES_TRY(result, add_service(draft, context, release, spec));
  }
  const Ref<Service> before = draft.service_by_name(spec.name);
  const bool ignores_check = has_never_passed_check(draft, *before);
  if (!has_begun(*before, spec, plan)) {
    spec.task.own().force_update = force_update_for(draft, context, *before, plan.runs_step());
    ES_TRY(result, change_with_undo(draft, context, release, *before, spec, plan.is_step));
  }
  edit_service(draft, before->id, [&](Service& after) {
    Rollout& rollout = *after.rollout;
    const bool is_retry = rollout.stage_in(release.number) == RolloutStage::kAwaitingRetry;
    rollout.enter(release.number, is_retry ? RolloutStage::kRetrying : RolloutStage::kUpdating);
    if (rollout.undo != UndoAction::kNone && !plan.is_step &&
        plan.failure_action != FailureAction::kRollback)
      rollout.undo = UndoAction::kKeepAsAsked;
    const bool starts_first = spec.update && spec.update->order == UpdateOrder::kStartFirst;
    rollout.handover = starts_first ? Handover::kStartFirst : Handover::kStopFirst;
    rollout.is_independent = false;
    rollout.ignores_check = ignores_check;
    after.stopped_by = StoppedBy::kNobody;
    // An old migration may refuse newer data, so a rollback does not run it.
    after.is_skipped = plan.is_step && !plan.runs_step();
  });
  set_data_rule(draft, release, index);
  set_awaited_pin(draft, release, index);
  if (starts_if_ended(release, plan)) start_ended_slots(draft, *draft.service(before->id));
  return result;
}

void set_data_rule(Draft& draft, const StackRelease& release, size_t index) {
  const ServiceSpec& spec = release.services[index];
  const ServicePlan plan = index < release.plans.size() ? release.plans[index] : ServicePlan();
  const Ref<Service> service = draft.service_by_name(spec.name);
  const DataRule rule = plan.is_spread ? DataRule::kSpread : DataRule::kShared;
  if (service && service->data_rule != rule && !plan.is_orphan &&
      has_compose_defaults(*spec.task) && draft.cluster()->feature_level >= kAllDataLevel)
    edit_service(draft, service->id, [&](Service& one) { one.data_rule = rule; });
}

Status claim_ports(Draft& draft, const CommandContext& context, const StackRelease& release,
                   size_t index) {
  const ServiceSpec& spec = release.services[index];
  const Ref<Service> service = draft.service_by_name(spec.name);
  if (!spec.endpoint || service->spec.endpoint == spec.endpoint) return {};
  ES_CHECK(take_ports(draft, context, release, spec, gives_up_in(release)));
  ES_CHECK(allocator::check_ports(draft, service->id, *spec.endpoint));
  edit_service(draft, service->id, [&](Service& one) { one.spec.endpoint = spec.endpoint; });
  return {};
}

Status take_endpoint_back(Draft& draft, const CommandContext& context, const StackRelease& release,
                          const ServiceSpec& old) {
  ES_CHECK(take_addresses(draft, context, release, old, [](const Service& other, uint32_t) {
    return other.rollout && other.rollout->stage != RolloutStage::kRolledBack &&
           other.rollout->undo != UndoAction::kNone && !keeps_new_version(other.rollout->undo);
  }));
  return take_ports(
      draft, context, release, old, [&](const Service& other, const PublishedPort& port) {
        // A new stack stays after its failure, but must not keep the port of the one that returns.
        if (release.is_removal()) return true;
        if (!other.rollout || keeps_new_version(other.rollout->undo)) return false;
        const bool has_old_version = other.rollout->undo == UndoAction::kNone ||
                                     other.rollout->stage == RolloutStage::kRolledBack;
        return !has_old_version || !publishes_port(other.spec, port);
      });
}

UndoAction undo_action(const Draft& draft, const StackRelease& release, const Service& service,
                       bool is_step) {
  Rollout rollout = service.rollout.value_or(Rollout());
  const ServiceSpec& spec = service.spec;
  // A first release keeps its services when it fails, except those that may keep its correction away.
  if (release.is_first && rollout.undo == UndoAction::kKeepWithoutWayBack &&
      release.trial.is_network_service(spec.name))
    rollout.undo = UndoAction::kRemove;
  if (rollout.undo == UndoAction::kNone || keeps_new_version(rollout.undo)) return rollout.undo;
  if (is_step) return rollout.undo;  // Its old version does not run again.
  if (spec.update && spec.update->failure_action == FailureAction::kRollback) return rollout.undo;
  // A scheduled job passes without a run.
  const bool has_passed = !is_job(service) && (rollout.stage == RolloutStage::kPassed ||
                                               release.trial.state == TrialState::kFailed);
  if (!has_passed && !has_new_version_started(draft, service)) return rollout.undo;
  if (!has_data(draft, service, *spec.task)) return rollout.undo;
  // The way back leads to the newer program, which has written the data.
  if (release.is_downgrade && rollout.release == release.number) return rollout.undo;
  const auto is_same = [&](const ServiceSpec& old) {
    return is_same_program_and_data(*old.task, *spec.task);
  };
  if (rollout.undo == UndoAction::kRollBack && service.previous_spec &&
      is_same(*service.previous_spec))
    return rollout.undo;
  const bool was_renamed = std::ranges::any_of(release.trial.pruned, is_same, &PrunedService::spec);
  return rollout.undo == UndoAction::kRemove && was_renamed ? rollout.undo
                                                            : UndoAction::kKeepForData;
}

}  // namespace es::orchestrator
