#include "core/orchestrator/releases/planning.h"

#include <algorithm>

#include "core/model/config_archive.h"
#include "core/model/job_schedule.h"
#include "core/orchestrator/crash_loop.h"
#include "core/orchestrator/releases/ended_slots.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/release_view.h"
#include "core/orchestrator/releases/service_changes.h"
#include "core/state/image_catalog.h"

namespace es::orchestrator {

namespace {

using state::Draft;
using state::Ref;

std::vector<std::string> loaded_images_of(const state::Draft& draft,
                                          const std::vector<ServiceSpec>& services) {
  const state::ImageCatalog catalog(draft.base());
  std::set<std::string> loaded;
  for (const ServiceSpec& spec : services) {
    for (std::string& image : images_of(spec.task->container)) {
      if (!catalog.find(ImagePin::parse(image).digest).empty()) loaded.insert(std::move(image));
    }
  }
  return {loaded.begin(), loaded.end()};
}

// A rollback offers no build, and a deploy none for the services that its files do not name. These
// must not forget which builds were taken back.
void inherit_offered_builds(const Releases& earlier, StackRelease& release) {
  if (earlier.empty()) return;
  for (const OfferedBuild& build : earlier.back()->offered_builds) {
    const auto has_name = [&](const ServiceSpec& spec) {
      return ImagePin::parse(spec.task->container.image).name == build.name;
    };
    if (std::ranges::count(release.offered_builds, build.name, &OfferedBuild::name) == 0 &&
        std::ranges::any_of(release.services, has_name))
      release.offered_builds.push_back(build);
  }
  std::ranges::sort(release.offered_builds, {}, &OfferedBuild::name);
}

// A replaced release may have changed a pruned service, or taken its ports. Its new version counts as
// started, because the update goes on until the service is removed.
ServiceSpec spec_to_restore(const Draft& draft, const StackRelease& release, Service service) {
  if (service.stopped_by != StoppedBy::kRelease) service.started_version = service.spec_version;
  const bool goes_back = service.rollout && may_roll_back(service) &&
                         undo_action(draft, release, service, false) == UndoAction::kRollBack;
  return goes_back ? *service.previous_spec : service.spec;
}

// A service that the files do not name belongs to the release, too, unless it is pruned. One that
// only a replaced release has added is always pruned, and so is one that it has stopped for that.
void add_orphans(const Draft& draft, const Releases& earlier, bool prunes,
                 const std::vector<std::string>& spared, StackRelease& release) {
  for (const Ref<Service>& service : services_of(draft, release.stack)) {
    const ServiceSpec& spec = service->spec;
    if (is_one_off(*spec.task) ||
        std::ranges::count(release.services, spec.name, &ServiceSpec::name) > 0)
      continue;
    const bool has_given_way = service->stopped_by == StoppedBy::kRelease && !earlier.empty() &&
                               std::ranges::count(earlier.back()->pruned, spec.name) > 0;
    if (service->rollout && service->rollout->undo == UndoAction::kRemove) {
      release.pruned.push_back(spec.name);
    } else if ((prunes && std::ranges::count(spared, spec.name) == 0) || has_given_way) {
      release.pruned.push_back(spec.name);
      release.trial.pruned.push_back({service->id, spec_to_restore(draft, release, *service)});
    } else {
      release.services.push_back(spec);
      release.plans.push_back({.is_orphan = true, .is_step = service->is_skipped});
    }
  }
}

Status sort_in_start_order(StackRelease& release) {
  DependencyGraph graph;
  for (const ServiceSpec& spec : release.services) {
    if (!graph.emplace(spec.name, dependencies_of(spec.task->container.labels)).second)
      return invalid("the release has service " + spec.name + " twice");
  }
  std::vector<std::string> order;
  for (const ServiceSpec& spec : release.services)
    ES_CHECK(append_in_start_order(graph, spec.name, order));
  for (size_t to = 0; to < order.size(); ++to) {
    size_t from = to;
    while (release.services[from].name != order[to]) ++from;
    std::swap(release.services[to], release.services[from]);
    std::swap(release.plans[to], release.plans[from]);
  }
  return {};
}

// Returns the release with which a new one is compared; null if none has worked. A first release that
// has failed its trial counts, or its crashing service would undo each edit of another.
ReleaseRef proven_release(const Releases& earlier) {
  if (const ReleaseRef good = last_good_release(earlier)) return good;
  const auto first = std::ranges::find_if(earlier, [](const ReleaseRef& release) {
    return release->is_first && release->trial.state == TrialState::kFailed;
  });
  return first == earlier.end() ? nullptr : *first;
}

// Sets what follows from the earlier releases with the same versions.
void compare_with_history(const Draft& draft, const Releases& earlier, StackRelease& release) {
  release.first_number = release.number;
  ReleaseRef same;                          // The newest of them that has succeeded.
  uint64_t first_success = release.number;  // It may have left the history.
  for (const ReleaseRef& other : earlier) {
    if (!has_same_versions(release, *other)) continue;
    release.first_number = std::min(release.first_number, other->first_number);
    if (other->phase != ReleasePhase::kSucceeded) continue;
    same = other;
    first_success = std::min(first_success,
                             other->restored_number != 0 ? other->restored_number : other->number);
  }
  if (!same) return;
  const ReleaseRef running = running_release(draft, earlier);
  const bool is_older = first_success < running->first_number;
  if (release.origin.bundle && is_older) release.restored_number = first_success;
  if (release.restored_number == 0) return;
  // A rollback to the running release undoes changes by hand, which have come later.
  release.is_downgrade = is_older || running == same;
  for (size_t i = 0; i < release.plans.size(); ++i) {
    if (std::ranges::count(same->completed, release.services[i].name) > 0)
      release.plans[i].is_step = true;
  }
}

bool is_declared_step(const StackRelease& release, const ServiceSpec& spec) {
  if (schedule_of(spec)) return false;
  if (spec.mode.replicated_job || spec.mode.global_job) return true;
  for (const ServiceSpec& other : release.services) {
    for (const Dependency& dependency : dependencies_of(other.task->container.labels)) {
      if (dependency.service == spec.name &&
          dependency.condition == DependencyCondition::kCompleted)
        return true;
    }
  }
  return false;
}

bool is_same_spec(const Service* service, const ServiceSpec& spec) {
  return service != nullptr && is_same_version(spec, service->spec) &&
         spec.task->container.login == service->spec.task->container.login;
}

// Returns true if other tasks than those of `spec` work, as after a `service update`. A version
// that has worked before must then show that it still does.
bool runs_other_version(const Service& service, const ServiceSpec& spec) {
  if (service.rollout || service.has_spec_failed || is_update_paused(service)) return false;
  ServiceSpec with_running_task = spec;
  with_running_task.task = service.spec.task;
  return !is_same_version(with_running_task, spec);
}

// `service`: null if it does not exist. `is_proven`: the last good release has this version.
ServiceChange change_of(const StackRelease& release, size_t index, const Service* service,
                        bool is_proven) {
  using enum ServiceChange;
  const ServiceSpec& spec = release.services[index];
  const ServicePlan& plan = release.plans[index];
  const bool is_left_out = plan.is_orphan || (plan.is_step && release.restored_number != 0);
  if (!is_same_spec(service, spec)) {
    if (is_left_out) return kKnownVersion;
    if (!is_proven || plan.is_step) return service == nullptr ? kCreated : kNewSpec;
    return service != nullptr && runs_other_version(*service, spec) ? kNewSpec : kKnownVersion;
  }
  if (!is_left_out && !is_proven) return kNotProvenYet;
  if (!is_left_out && is_declared_step(release, spec)) return kStep;
  if (service->rollout) return kLeftByReplacedRelease;
  if (plan.is_orphan) return kNone;
  if (service->stopped_by != StoppedBy::kNobody) return kStopped;
  return is_update_paused(*service) ? kPaused : kNone;
}

bool is_last_run_incomplete(const Draft& draft, const std::string& step) {
  const Ref<Service> service = draft.service_by_name(step);
  if (!service || service->is_skipped) return false;
  Ref<Task> last;
  for (const Ref<Task>& task : draft.tasks_of_service(service->id)) {
    if (!last || creation_index(*task) > creation_index(*last)) last = task;
  }
  return last && last->status.state != TaskState::kComplete;
}

void plan_services(const Draft& draft, const StackRelease* proven, WallTime wall,
                   StackRelease& release) {
  for (size_t i = 0; i < release.plans.size(); ++i) {
    ServiceSpec& spec = release.services[i];
    ServicePlan& plan = release.plans[i];
    const Ref<Service> service = draft.service_by_name(spec.name);
    // Clients never see the login, so a service keeps its own unless they send another one.
    if (service && spec.task->container.login.empty())
      spec.task.own().container.login = service->spec.task->container.login;
    const bool is_skipped = is_same_spec(service.get(), spec) && service->is_skipped;
    if (is_declared_step(release, spec) || (is_skipped && !starts_if_ended(release, plan)))
      plan.is_step = true;
    plan.was_crashing = service && is_crashing(draft, *service, wall);
    plan.change =
        change_of(release, i, service.get(), proven != nullptr && has_version(*proven, spec));
    if (plan.change == ServiceChange::kNone && starts_if_ended(release, plan) &&
        (is_skipped || has_ended_slots(draft, *service)))
      plan.change = ServiceChange::kEnded;
    const std::set<std::string> prerequisites = prerequisites_of(release, i);
    for (size_t step = 0; step < i; ++step) {
      if (!prerequisites.contains(release.services[step].name)) continue;
      ServiceChange& of_step = release.plans[step].change;
      if (of_step == ServiceChange::kStep && plan.has_new_version())
        of_step = ServiceChange::kAwaitedStep;
      // A rollback runs no step. So it must skip one that has failed or may still fail, or this service
      // waits for ever.
      const bool is_idle_step = release.plans[step].is_step && of_step == ServiceChange::kNone;
      const bool goes_back = release.restored_number != 0 && plan.change != ServiceChange::kNone;
      if (goes_back && is_idle_step && is_last_run_incomplete(draft, release.services[step].name))
        of_step = ServiceChange::kKnownVersion;
      if (plan.change == ServiceChange::kNone && stops_for_step(release, i, step))
        plan.change = ServiceChange::kStopsForStep;
    }
  }
}

}  // namespace

Result<StackRelease> plan_release(const Draft& draft, const Releases& earlier, StackRelease release,
                                  bool prunes, WallTime wall,
                                  const std::vector<std::string>& spared) {
  const ReleaseRef proven = proven_release(earlier);
  release.number = earlier.empty() ? 1 : earlier.back()->number + 1;
  release.phase = ReleasePhase::kPulling;
  release.is_first = services_of(draft, release.stack).empty() ||
                     (!proven && !earlier.empty() && earlier.back()->is_first);
  release.plans.resize(release.services.size());
  add_orphans(draft, earlier, prunes, spared, release);
  ES_CHECK(sort_in_start_order(release));
  compare_with_history(draft, earlier, release);
  plan_services(draft, proven.get(), wall, release);
  inherit_offered_builds(earlier, release);
  release.loaded_images = loaded_images_of(draft, release.services);
  return release;
}

}  // namespace es::orchestrator
