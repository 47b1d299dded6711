#include "core/orchestrator/releases/undo.h"

#include <algorithm>

#include "core/orchestrator/commands/service_commands.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/service_changes.h"
#include "core/orchestrator/releases/stack_removal.h"
#include "core/orchestrator/slot.h"
#include "core/placement/data_group.h"
#include "core/state/dirty.h"
#include "core/state/reservations.h"

namespace es::orchestrator {

namespace {

using state::Draft;
using state::Ref;

class ReleaseUndo {
 public:
  ReleaseUndo(Draft& draft, const CommandContext& context, const DataMonitor& data,
              StackRelease& release)
      : draft_(draft),
        context_(context),
        data_(data),
        release_(release),
        good_(last_good_release(releases_of(draft, release.stack))) {}

  void run() {
    restore_rollouts();
    for (size_t i = release_.plans.size(); i-- > 0;)
      undo(release_.services[i].name, release_.plans[i]);
    // A service that a replaced release has added may be the successor of an older one.
    std::vector<std::string> names = release_.pruned;
    std::ranges::stable_partition(
        names, [&](const std::string& name) { return !is_in_good_release(name); });
    for (const std::string& name : names) {
      const Ref<Service> old = draft_.service_by_name(name);
      if (old && old->stopped_by == StoppedBy::kRelease && has_successor(old->spec))
        draft_.remove(old->id);
      // A step that a replaced release has left unfinished must not run after its successor.
      undo(name, {.is_step = old && was_step(old->spec)});
    }
    // Only now is it known which successors stay.
    for (const std::string& name : names) remove_if_superseded(name);
    for (const ServiceSpec& spec : release_.services) remove_if_superseded(spec.name);
    if (release_.trial.state == TrialState::kFailed) {
      for (const PrunedService& pruned : std::exchange(release_.trial.pruned, {})) {
        if (const Status restored = restore(pruned); !restored.ok())
          release_.cause +=
              "; service " + pruned.spec.name + " was not restored: " + restored.error().message;
      }
    }
    start_stopped_services();
    release_.kept.clear();
    for (const Ref<Service>& service : kept_) release_.kept.push_back(service->spec.name);
    std::ranges::sort(release_.kept);
  }

 private:
  // After a failed trial, the services go back as if the release had never ended.
  void restore_rollouts() {
    const std::vector<Rollout> rollouts = std::exchange(release_.trial.rollouts, {});
    for (size_t i = 0; i < rollouts.size(); ++i) {
      const ServiceSpec& spec = release_.services[i];
      const Ref<Service> service = draft_.service_by_name(spec.name);
      if (!service || service->rollout || rollouts[i].stage == RolloutStage::kUntouched) continue;
      if (std::ranges::count(release_.withdrawn, spec.name) > 0) continue;
      edit_service(draft_, service->id, [&](Service& after) { after.rollout = rollouts[i]; });
    }
  }

  void undo(const std::string& name, const ServicePlan& plan) {
    const Ref<Service> service = draft_.service_by_name(name);
    if (!service || (!service->rollout && service->stopped_by != StoppedBy::kRelease)) return;
    if (!service->rollout || !is_undone(service->rollout->stage))
      record(*service, plan, take_back(*service, plan));
    const Ref<Service> after = draft_.service(service->id);
    if (after->rollout->stage == RolloutStage::kKept) kept_.push_back(after);
  }

  // Returns what has been done to the service, or why nothing has.
  UndoAction take_back(const Service& service, const ServicePlan& plan) {
    const bool is_data_unchanged = data_.is_unchanged(service.id);
    const UndoAction action = is_data_unchanged
                                  ? service.rollout->undo
                                  : undo_action(draft_, release_, service, plan.is_step);
    if (action == UndoAction::kRemove && has_kept_dependent(service))
      return UndoAction::kKeepForDependent;
    if (action == UndoAction::kRemove && plan.is_step && follows_failed_step(service))
      return UndoAction::kKeepWithoutWayBack;
    if (action == UndoAction::kRollBack && !roll_back_service(service).ok())
      return UndoAction::kKeepWithoutWayBack;
    if (action == UndoAction::kRollBack && is_data_unchanged && !release_.goes_forward())
      release_.rollback_trial.with_unchanged_data.push_back(service.spec.name);
    return action;
  }

  Status roll_back_service(const Service& service) {
    if (service.previous_spec)
      ES_CHECK(take_endpoint_back(draft_, context_, release_, *service.previous_spec));
    ES_CHECK(roll_back(*draft_.service(service.id), draft_, context_));
    edit_service(draft_, service.id, [](Service& after) {
      after.previous_spec.reset();
      after.previous_spec_version = {};
      after.has_previous_failed = false;
      if (after.update_status) after.update_status->message = "update rolled back with its release";
    });
    return {};
  }

  void record(const Service& before, const ServicePlan& plan, UndoAction action) {
    Rollout rollout = before.rollout.value_or(Rollout());
    const bool has_passed = is_settled(rollout.stage);
    rollout.undo = action;
    if (plan.rollback_order)
      rollout.handover = plan.rollback_order == UpdateOrder::kStartFirst ? Handover::kStartFirst
                                                                         : Handover::kStopFirst;
    edit_service(draft_, before.id, [&](Service& after) {
      if (keeps_new_version(action)) {
        rollout.enter(release_.number, RolloutStage::kKept);
        after.has_spec_failed = after.has_spec_failed || !has_passed;
        if (!has_passed && has_untouched_slot(after)) pause_update(after, "its release has failed");
      } else if (action == UndoAction::kRemove) {
        rollout.enter(release_.number, RolloutStage::kRemoving);
        after.stopped_by = StoppedBy::kRelease;
      } else {
        rollout.enter(release_.number, RolloutStage::kRolledBack);
        // An old migration may refuse newer data.
        const bool would_run = before.rollout && (action == UndoAction::kRollBack || !has_passed);
        const bool is_step = plan.is_step || has_run_to_completion(after.spec) ||
                             was_step(after.spec) || is_awaited(after.spec.name);
        if (is_step && would_run && !after.has_spec_failed) after.is_skipped = true;
      }
      after.rollout = rollout;
    });
  }

  bool has_untouched_slot(const Service& service) const {
    return std::ranges::any_of(
        slots_of(service, draft_.tasks_of_service(service.id)), [&](const Slot& slot) {
          const Task& task = *slot.tasks.back();
          return task.desired_state <= TaskState::kRunning &&
                 state::is_dirty(service, task, draft_.node(task.node_id).get());
        });
  }

  // The release may name or prune a service that a replaced release has stopped for its successor.
  void remove_if_superseded(const std::string& name) {
    const Ref<Service> service = draft_.service_by_name(name);
    if (!service || service->stopped_by != StoppedBy::kRelease ||
        service->rollout->stage == RolloutStage::kRemoving || !has_successor(service->spec))
      return;
    std::erase_if(kept_, [&](const Ref<Service>& kept) { return kept->id == service->id; });
    draft_.remove(service->id);
  }

  Status restore(const PrunedService& pruned) {
    if (draft_.service_by_name(pruned.spec.name) || has_successor(pruned.spec)) return {};
    ES_CHECK(take_endpoint_back(draft_, context_, release_, pruned.spec));
    ES_CHECK(create_service({pruned.spec}, draft_, context_));
    Service service = *draft_.service_by_name(pruned.spec.name);
    draft_.remove(std::exchange(service.id, pruned.id));
    service.rollout = Rollout{.undo = UndoAction::kRollBack};
    service.rollout->enter(release_.number, RolloutStage::kRolledBack);
    service.stopped_by = StoppedBy::kRelease;
    service.is_skipped = has_run_to_completion(pruned.spec) || was_step(pruned.spec);
    draft_.put(std::move(service));
    return {};
  }

  void start_stopped_services() {
    const std::vector<Ref<Service>> services = services_of(draft_, release_.stack);
    for (const Ref<Service>& service : services) {
      if (service->stopped_by != StoppedBy::kRelease || !service->rollout ||
          service->rollout->stage == RolloutStage::kRemoving)
        continue;
      const auto is_closing_its_data = [&](const Ref<Service>& other) {
        return other != service && is_suspended(*other) && holds_data_of(*other, *service);
      };
      if (std::ranges::any_of(services, is_closing_its_data)) continue;
      if (std::ranges::any_of(arriving_services(draft_, release_), is_closing_its_data)) continue;
      edit_service(draft_, service->id,
                   [](Service& after) { after.stopped_by = StoppedBy::kNobody; });
    }
  }

  bool holds_data_of(const Service& holder, const Service& service) const {
    return std::ranges::any_of(draft_.tasks_of_service(holder.id), [&](const Ref<Task>& task) {
      return state::holds_reservation(*task) &&
             context_.liveness.of(task->node_id) != NodeState::kDown &&
             placement::shares_data(*task->spec, *service.spec.task);
    });
  }

  bool has_kept_dependent(const Service& service) const {
    return std::ranges::any_of(kept_, [&](const Ref<Service>& other) {
      return std::ranges::count(dependencies_of(other->spec.task->container.labels),
                                service.spec.name, &Dependency::service) > 0;
    });
  }

  // A step that has failed is no way back, also under another name. It is not skipped, because its dependents
  // would start, and its next attempt would open what this one has written.
  bool follows_failed_step(const Service& step) const {
    return step.rollout->stage != RolloutStage::kPending &&
           std::ranges::any_of(release_.pruned, [&](const std::string& name) {
             const Ref<Service> old = draft_.service_by_name(name);
             return old && old->id != step.id && old->has_spec_failed &&
                    old->stopped_by == StoppedBy::kRelease &&
                    (was_step(old->spec) || is_awaited(name)) &&
                    placement::shares_data(*old->spec.task, *step.spec.task);
           });
  }

  // A pruned service must not open data that a service which stays has taken over, in this release or
  // in one that it has replaced.
  bool has_successor(const ServiceSpec& old) const {
    for (const Ref<Service>& other : arriving_services(draft_, release_)) {
      // After its trial, the services of a new stack have no rollout.
      const bool stays = other->rollout ? other->rollout->stage == RolloutStage::kKept
                                        : release_.trial.state == TrialState::kFailed;
      if (stays && placement::shares_data(*old.task, *other->spec.task)) return true;
    }
    for (const Ref<Service>& other : services_of(draft_, release_.stack)) {
      const RolloutStage stage = other->rollout.value_or(Rollout()).stage;
      const bool returns_in_its_place = stage == RolloutStage::kRolledBack &&
                                        !is_in_good_release(old.name) && !other->is_skipped &&
                                        placement::shares_data(*old.task, *other->spec.task);
      if ((stage == RolloutStage::kKept || returns_in_its_place) && has_taken_over(*other, old))
        return true;
    }
    return false;
  }

  // Returns true if a release has given the data of `old` to `other`, and none to both.
  bool has_taken_over(const Service& other, const ServiceSpec& old) const {
    if (!good_ && other.previous_spec) return false;  // Docker's client has deployed both.
    bool has_its_data = false;
    for (const ReleaseRef& release : releases_of(draft_, release_.stack)) {
      if (good_ && release->number < good_->number) continue;
      const auto spec = std::ranges::find(release->services, other.spec.name, &ServiceSpec::name);
      if (spec == release->services.end() || !placement::shares_data(*old.task, *spec->task))
        continue;
      if (std::ranges::count(release->services, old.name, &ServiceSpec::name) > 0) return false;
      has_its_data = true;
    }
    return has_its_data;
  }

  bool is_in_good_release(const std::string& name) const {
    return !good_ || std::ranges::count(good_->services, name, &ServiceSpec::name) > 0;
  }

  // Returns true if this version has done its work in the last good release.
  bool has_run_to_completion(const ServiceSpec& spec) const {
    return good_ && has_version(*good_, spec) &&
           std::ranges::count(good_->completed, spec.name) > 0;
  }

  // The last good release does not have a step of a failed or a replaced one.
  bool was_step(const ServiceSpec& spec) const {
    for (const ReleaseRef& release : releases_of(draft_, release_.stack)) {
      for (size_t i = 0; i < release->plans.size(); ++i) {
        if (release->plans[i].is_step && is_same_version(release->services[i], spec)) return true;
      }
    }
    return false;
  }

  // A step may outlive its release in the history, but the services that wait for it still name it.
  bool is_awaited(const std::string& name) const {
    for (const Ref<Service>& other : services_of(draft_, release_.stack)) {
      for (const Dependency& dependency : dependencies_of(other->spec.task->container.labels)) {
        if (dependency.service == name && dependency.condition == DependencyCondition::kCompleted)
          return true;
      }
    }
    return false;
  }

  Draft& draft_;
  const CommandContext& context_;
  const DataMonitor& data_;
  StackRelease& release_;
  const ReleaseRef good_;           // Null if no release has succeeded.
  std::vector<Ref<Service>> kept_;  // So far; a dependent comes before its dependencies.
};

}  // namespace

void undo_services(Draft& draft, const CommandContext& context, const DataMonitor& data,
                   StackRelease& release) {
  ReleaseUndo(draft, context, data, release).run();
}

}  // namespace es::orchestrator
