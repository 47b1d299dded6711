#include "core/orchestrator/releases/service_changes.h"

#include <algorithm>

#include "core/allocator/ports.h"
#include "core/model/task_volumes.h"
#include "core/orchestrator/commands/service_commands.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/service_progress.h"
#include "core/orchestrator/slot.h"
#include "core/placement/data_group.h"

namespace es::orchestrator {

namespace {

using state::Draft;
using state::Ref;

// Returns true if the old program might not read what the new one writes. Only a node knows whether
// a bind mount is a directory, and whether the image declares a volume.
bool has_data(const Draft& draft, const Service& service, const TaskSpec& next) {
  bool is_known = false;
  for (const Ref<Task>& task : draft.tasks_of_service(service.id)) {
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

// A task that may start counts, because its node may not have reported the start yet.
bool has_new_version_started(const Draft& draft, const Service& service) {
  return std::ranges::any_of(draft.tasks_of_service(service.id), [&](const Ref<Task>& task) {
    const TaskStatus& status = task->status;
    return task->spec_version == service.spec_version &&
           (!status.container.container_id.empty() || status.state == TaskState::kComplete ||
            (state::holds_reservation(*task) && task->desired_state > TaskState::kReady &&
             status.wait->kind != WaitKind::kDependency));
  });
}

bool has_failure_action(const ServiceSpec& spec, FailureAction action) {
  return spec.update && spec.update->failure_action == action;
}

// Returns what a failure would do to the service now. A step never stays, because it does not run again.
UndoAction undo_action(const Draft& draft, const Service& service, bool is_step) {
  const UndoAction undo = service.rollout.value_or(Rollout()).undo;
  const bool stays = undo != UndoAction::kNone && !is_step &&
                     !has_failure_action(service.spec, FailureAction::kRollback) &&
                     has_new_version_started(draft, service) &&
                     has_data(draft, service, *service.spec.task);
  return stays ? UndoAction::kKeep : undo;
}

bool should_start_first(const Draft& draft, const Service& service, const ServiceSpec& spec,
                        const ServicePlan& plan) {
  if (plan.sets_order) return spec.update && spec.update->order == UpdateOrder::kStartFirst;
  const std::optional<HealthCheck>& check = spec.task->container.health_check;
  const bool has_clients =
      (spec.endpoint && !spec.endpoint->ports.empty()) || (check && check->has_command()) ||
      std::ranges::any_of(draft.tasks_of_service(service.id), [](const Ref<Task>& task) {
        return container_runs(task->status) && task->status.container.has_health_check;
      });
  return has_clients && !plan.is_step && !uses_host(spec) && !uses_host(service.spec) &&
         !has_data(draft, service, *spec.task);
}

bool publishes_port(const ServiceSpec& spec, const PublishedPort& port) {
  return port.published != 0 && spec.endpoint &&
         std::ranges::count(spec.endpoint->ports, key_of(port), key_of) > 0;
}

// Changes the specification, and records the way back in the service's rollout.
Result<CommandResult> change_with_undo(Draft& draft, const CommandContext& context, Service before,
                                       const ServiceSpec& spec, bool is_step) {
  Rollout rollout = before.rollout.value_or(Rollout());
  rollout.undo = undo_action(draft, before, is_step);
  const bool is_first_change = rollout.undo == UndoAction::kNone && spec != before.spec;
  ES_TRY(CommandResult result, change_service(before, spec, draft, context));
  edit_service(draft, before.id, [&](Service& after) {
    // If the present version has not worked, the previous one is older than what has written the data.
    const bool has_way_back = after.previous_spec && !after.has_previous_failed &&
                              (after.previous_spec->task == before.spec.task || is_step ||
                               !has_data(draft, before, *spec.task));
    if (is_first_change)
      rollout.undo = has_way_back ? UndoAction::kRollBack : UndoAction::kKeep;
    else if (rollout.undo == UndoAction::kRollBack)
      after.previous_spec = before.previous_spec;
    after.rollout = rollout;
  });
  return result;
}

// Takes the ports of `spec` from each other service of the stack for which gives_up(service, port).
template <class GivesUp>
Status take_ports(Draft& draft, const CommandContext& context, const ServiceSpec& spec,
                  GivesUp gives_up) {
  if (!spec.endpoint || spec.endpoint->ports.empty()) return {};
  for (const Ref<Service>& other : services_of(draft, label_value(spec.labels, kStackLabel))) {
    const auto is_taken = [&](const PublishedPort& port) {
      return other->spec.name != spec.name && publishes_port(spec, port) && gives_up(*other, port);
    };
    ServiceSpec rest = other->spec;
    if (rest.endpoint && std::erase_if(rest.endpoint->ports, is_taken) > 0)
      ES_CHECK(change_with_undo(draft, context, *other, rest, false));
    if (std::ranges::any_of(other->endpoint.ports, is_taken))
      edit_service(draft, other->id,
                   [&](Service& one) { std::erase_if(one.endpoint.ports, is_taken); });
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

// Returns the specification without the ports that claim_ports() takes when its new task serves.
ServiceSpec without_ports_of_others(const Draft& draft, const StackRelease& release, size_t index) {
  ServiceSpec spec = release.services[index];
  const Ref<Service> own = draft.service_by_name(spec.name);
  if (!spec.endpoint || !release.plans[index].is_judged || mounts_data(*spec.task) ||
      (own && own->spec.task->container == spec.task->container))
    return spec;
  for (const Ref<Service>& other : services_of(draft, release.stack)) {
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
  const bool has_failed =
      service.has_spec_failed &&
      progress_of(draft, context.liveness, service, false).state == ServiceState::kFailing;
  if (is_job(service) || !(runs_step || has_failed)) return counter;
  for (const Ref<Task>& task : draft.tasks_of_service(service.id))
    counter = std::max(counter, task->spec->force_update);
  return counter + 1;
}

Status roll_back_service(Draft& draft, const CommandContext& context, const Service& service) {
  if (service.previous_spec) {
    ES_CHECK(take_ports(draft, context, *service.previous_spec,
                        [](const Service& other, const PublishedPort& port) {
                          return other.rollout && other.rollout->undo != UndoAction::kKeep &&
                                 (other.rollout->undo != UndoAction::kNone ||
                                  !publishes_port(other.spec, port));
                        }));
  }
  ES_CHECK(roll_back(*draft.service(service.id), draft, context));
  edit_service(draft, service.id, [](Service& after) {
    after.previous_spec.reset();
    after.previous_spec_version = {};
    after.has_previous_failed = false;
    if (after.update_status) after.update_status->message = "update rolled back with its release";
  });
  return {};
}

// Returns true if this version has done its work in the last good release.
bool has_run_to_completion(const Draft& draft, const ServiceSpec& spec) {
  const auto good = last_good_release(releases_of(draft, label_value(spec.labels, kStackLabel)));
  for (size_t i = 0; good && i < good->plans.size(); ++i) {
    if (good->plans[i].is_step && is_same_version(good->services[i], spec)) return true;
  }
  return false;
}

// `kept`: the services that stay, of those that come later in the start order.
void undo_service(Draft& draft, const CommandContext& context, const Service& service,
                  const ServicePlan& plan, const std::vector<Ref<Service>>& kept) {
  UndoAction undo = undo_action(draft, service, plan.is_step);
  const auto needs_it = [&](const Ref<Service>& other) {
    return std::ranges::count(dependencies_of(other->spec.task->container.labels),
                              service.spec.name, &Dependency::service) > 0;
  };
  if ((undo == UndoAction::kRemove && std::ranges::any_of(kept, needs_it)) ||
      (undo == UndoAction::kRollBack && !roll_back_service(draft, context, service).ok()))
    undo = UndoAction::kKeep;
  edit_service(draft, service.id, [&](Service& after) {
    Rollout rollout = service.rollout.value_or(Rollout());
    if (undo == UndoAction::kKeep && rollout.state != RolloutState::kDone)
      after.has_spec_failed = true;
    const bool would_run = undo != UndoAction::kNone || rollout.state != RolloutState::kDone;
    if ((plan.is_step || has_run_to_completion(draft, after.spec)) && service.rollout &&
        would_run && undo != UndoAction::kKeep && !after.has_spec_failed)
      after.is_skipped = true;
    if (plan.sets_rollback_order && service.spec.rollback)
      rollout.starts_first = service.spec.rollback->order == UpdateOrder::kStartFirst;
    rollout.state = RolloutState::kUndone;
    rollout.undo = undo == UndoAction::kRollBack ? UndoAction::kNone : undo;
    after.rollout = rollout;
    after.stopped_by = undo == UndoAction::kRemove ? StoppedBy::kRelease : StoppedBy::kNobody;
  });
}

}  // namespace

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
  edit_service(draft, *ServiceId::parse(result.id), [&](Service& service) {
    service.stopped_by = StoppedBy::kRelease;
    service.rollout = Rollout{.undo = release.is_first ? UndoAction::kKeep : UndoAction::kRemove};
  });
  return result;
}

Result<CommandResult> apply_service(Draft& draft, const CommandContext& context,
                                    const StackRelease& release, size_t index) {
  ServiceSpec spec = without_ports_of_others(draft, release, index);
  const ServicePlan& plan = release.plans[index];
  ES_CHECK(take_ports(draft, context, spec, gives_up_in(release)));
  CommandResult result;
  if (!draft.service_by_name(spec.name)) {
    ES_TRY(result, add_service(draft, context, release, spec));
  }
  const Ref<Service> before = draft.service_by_name(spec.name);
  const bool starts_first = should_start_first(draft, *before, spec, plan);
  const bool runs_step = plan.is_step && release.restored_number == 0;
  // A step that the replaced release has begun does not begin again.
  const bool has_version = is_same_version(spec, before->spec) &&
                           spec.task->container.login == before->spec.task->container.login;
  const bool has_begun = has_version && before->rollout &&
                         before->rollout->state != RolloutState::kUndone && !before->is_skipped;
  const bool repeats = runs_step && (plan.is_judged || is_job(*before) || before->has_spec_failed);
  if (!has_begun) {
    spec.task.own().force_update = force_update_for(draft, context, *before, repeats);
    ES_TRY(result, change_with_undo(draft, context, *before, spec, plan.is_step));
  }
  edit_service(draft, before->id, [&](Service& after) {
    UndoAction undo = after.rollout->undo;
    if (undo != UndoAction::kNone && plan.sets_failure_action && !plan.is_step &&
        !has_failure_action(spec, FailureAction::kRollback))
      undo = UndoAction::kKeep;
    after.rollout = Rollout{release.number, RolloutState::kStarted, undo, starts_first};
    after.stopped_by = StoppedBy::kNobody;
    // An old migration may refuse newer data, so the version of the last good release does not run.
    after.is_skipped = plan.is_step && !repeats;
  });
  return result;
}

Status claim_ports(Draft& draft, const CommandContext& context, const StackRelease& release,
                   size_t index) {
  const ServiceSpec& spec = release.services[index];
  const Ref<Service> service = draft.service_by_name(spec.name);
  if (!spec.endpoint || service->spec.endpoint == spec.endpoint) return {};
  ES_CHECK(take_ports(draft, context, spec, gives_up_in(release)));
  ES_CHECK(allocator::check_ports(draft, service->id, *spec.endpoint));
  edit_service(draft, service->id, [&](Service& one) { one.spec.endpoint = spec.endpoint; });
  return {};
}

std::vector<std::string> undo_services(Draft& draft, const CommandContext& context,
                                       const StackRelease& release) {
  std::vector<Ref<Service>> kept;
  std::vector<std::string> names;
  const auto undo = [&](const std::string& name, const ServicePlan& plan) {
    Ref<Service> service = draft.service_by_name(name);
    if (!service || (!service->rollout && service->stopped_by != StoppedBy::kRelease)) return;
    if (!service->rollout || service->rollout->state != RolloutState::kUndone)
      undo_service(draft, context, *service, plan, kept);
    service = draft.service(service->id);
    if (service->rollout->undo != UndoAction::kKeep) return;
    kept.push_back(service);
    names.push_back(name);
  };
  for (size_t i = release.plans.size(); i-- > 0;) undo(release.services[i].name, release.plans[i]);
  for (const std::string& name : release.pruned) {
    // A service that was renamed must not open its data beside the successor that stays.
    const Ref<Service> old = draft.service_by_name(name);
    const auto has_its_data = [&](const Ref<Service>& other) {
      return !other->previous_spec && placement::shares_data(*old->spec.task, *other->spec.task);
    };
    if (old && old->stopped_by == StoppedBy::kRelease && std::ranges::any_of(kept, has_its_data))
      draft.remove(old->id);
    undo(name, {});
  }
  std::ranges::sort(names);
  return names;
}

}  // namespace es::orchestrator
