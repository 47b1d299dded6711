#include "services/daemon/api/documents/release_documents.h"

#include <algorithm>
#include <set>

#include "core/base/text.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/image_pulls.h"
#include "core/orchestrator/releases/release_view.h"
#include "core/orchestrator/updater.h"
#include "core/planner/release_plan.h"
#include "core/state/volume_bindings.h"
#include "services/daemon/api/views.h"

namespace es::daemon::api {

namespace {

using orchestrator::ReleaseView;

// A task in a crash loop runs for a moment, too.
bool has_just_restarted(const state::Draft& draft, const Service& service, WallTime now) {
  return std::ranges::any_of(draft.tasks_of_service(service.id), [&](const state::Ref<Task>& task) {
    return is_serving(task->status) && task->status.restarts.failure_streak > 0 &&
           now >= task->meta.updated_at &&
           now - task->meta.updated_at < orchestrator::kDefaultMonitorPeriod;
  });
}

// Only the release in which the node has first reported such a volume names it.
void note_anonymous_data(const state::Draft& draft, const StackRelease& release,
                         const Service& service, schema::ServiceLine& line) {
  if (service.data_rule == DataRule::kUnset || !state::has_anonymous_data(service)) return;
  std::set<std::string> paths;
  std::set<std::string> known;
  for (const state::Ref<VolumeCopy>& copy : draft.copies_with_prefix(service.id.to_string())) {
    if (copy->traits.target.empty()) continue;
    (copy->meta.created_index > release.meta.created_index ? paths : known)
        .insert(copy->traits.target);
  }
  std::erase_if(paths, [&](const std::string& path) { return known.contains(path); });
  if (paths.empty()) return;
  line.notes.push_back(planner::anonymous_data_note(service.spec.name, paths));
}

schema::ServiceLine service_line(const state::Draft& draft, const ReleaseView::Member& one,
                                 bool has_outage, WallTime now) {
  using enum ServiceState;
  const orchestrator::ServiceProgress& progress = one.progress;
  schema::ServiceLine line{progress.state, progress.detail};
  if (!one.service || (progress.total == 0 && !line.text.empty())) return line;
  const bool completes = one.plan.is_step || progress.state == kComplete;
  if (line.state == kRunning && progress.unplaced > 0 && !has_outage) line.state = kWaiting;
  if (line.state == kRunning && has_just_restarted(draft, *one.service, now))
    line = {kFailing, "restarted after a failure"};
  if (line.state == kRunning && line.text.empty())
    line.text = !is_settled(one.stage) ? "verifying" : "converged";
  const bool is_update = !is_settled(one.stage) && !progress.is_up() && one.service->previous_spec;
  line.text = std::to_string(progress.ready) + "/" + std::to_string(progress.total) +
              (completes && progress.total > 0 ? " complete"
               : is_update                     ? " updated"
                                               : " running") +
              (line.text.empty() ? "" : "; " + line.text);
  if (!one.service->rollout) return line;
  if (one.service->rollout->handover == Handover::kStartFirstWithoutRoom)
    line.notes.push_back("Service " + one.spec.name +
                         " stopped first, because its node has no room for two tasks");
  for (const state::Ref<Task>& task : draft.tasks_of_service(one.service->id)) {
    if (task->spec_version != one.service->spec_version) continue;
    for (const std::string_view path : split_nonempty(*task->created_paths, ','))
      line.notes.push_back("Created directory " + std::string(path) + " on " +
                           state::hostname_of(draft, task->node_id));
  }
  return line;
}

// Returns why the release has failed, was replaced, or waits.
std::string release_cause(const state::Draft& draft, const state::Liveness& liveness,
                          const StackRelease& release) {
  if (release.phase != ReleasePhase::kPulling && release.phase != ReleasePhase::kUpdating)
    return release.cause;
  if (orchestrator::is_stack_stopped(draft, release.stack)) return "the stack is stopped";
  return ReleaseView(draft, liveness, release).wait_reason();
}

void add_service_lines(const Backends& backends, const state::Liveness& liveness,
                       const StackRelease& release, schema::ReleaseProgress& out) {
  const state::Draft draft(*backends.cluster.tables());
  const ReleaseView view(draft, liveness, release);
  const Labels pulls = orchestrator::pull_progress(draft, liveness, release).messages;
  const bool has_outage = std::ranges::any_of(
      draft.nodes(), [&](const auto& node) { return liveness.of(node->id) != NodeState::kReady; });
  for (size_t i = 0; i < view.members().size(); ++i) {
    const ReleaseView::Member& one = view.members()[i];
    if (one.plan.is_orphan) continue;
    schema::ServiceLine& line = out.services[one.spec.name];
    if (!awaits_turn(one.stage)) {
      line = service_line(draft, one, has_outage, backends.system.now());
      if (one.service && one.service->rollout)
        note_anonymous_data(draft, release, *one.service, line);
    } else if (release.phase == ReleasePhase::kPulling)
      line.text = pulls.contains(one.spec.name) ? "fetching its image; " + pulls.at(one.spec.name)
                                                : "waiting for the images";
    else if (one.stage == RolloutStage::kAwaitingRetry)
      line.text = "it has failed while a board was lost, and will run once more";
    else if ((line.text = view.obstacle(i)).empty())
      line.text = "waiting until other services have stopped";
    if (release.phase == ReleasePhase::kSucceeded && one.plan.runs_step() && one.service &&
        one.service->is_skipped) {
      line.text = "skipped";
      line.warning = "Warning: the unchanged step " + one.spec.name +
                     " was skipped, because it lacks a board or a service; deploy again to run it";
    }
  }
}

// Nothing ends these waits by itself, because a migration that is killed may leave its data half done.
void find_stalls(const state::Draft& draft, const StackRelease& release, WallTime now,
                 schema::StackOverview& out) {
  constexpr Duration kMaxStoppedTime = minutes(1);
  constexpr Duration kMaxStepTime = minutes(10);
  const auto services = orchestrator::services_of(draft, release.stack);
  const bool has_waiting_service = std::ranges::any_of(services, [&](const auto& service) {
    return service->stopped_by == StoppedBy::kRelease &&
           std::ranges::count(release.pruned, service->spec.name) == 0;
  });
  for (const state::Ref<Service>& service : services) {
    const auto tasks = draft.tasks_of_service(service->id);
    if (tasks.empty() || is_one_off(*service->spec.task))
      continue;  // Nobody misses a new service yet.
    const auto spec = std::ranges::find(release.services, service->spec.name, &ServiceSpec::name);
    if (spec != release.services.end() &&
        release.plans.begin()[spec - release.services.begin()].is_step) {
      const auto is_slow = [&](const state::Ref<Task>& task) {
        return container_runs(task->status) && now - task->meta.updated_at >= kMaxStepTime;
      };
      if (std::ranges::any_of(tasks, is_slow)) out.slow_steps.push_back(service->spec.name);
    } else if (service->stopped_by == StoppedBy::kRelease && has_waiting_service) {
      // Without a waiting service, this is a pruned one whose successor has started.
      if (now - service->meta.updated_at >= kMaxStoppedTime)
        out.long_stopped.push_back(service->spec.name);
    }
  }
}

std::string forward_text(const state::Draft& draft, const StackRelease& release) {
  std::string first_cause;
  for (const auto& one : state::releases_of(draft, release.stack)) {
    if (one->number == release.restored_number) first_cause = " (" + one->cause + ")";
  }
  return "release " + std::to_string(release.restored_number) + " has failed" + first_cause +
         " and went back, but the old version crashed, too (" + release.forward_cause +
         "), so the cluster went forward again";
}

}  // namespace

Result<schema::ReleaseProgress> release_progress(const Backends& backends,
                                                 const std::string& request_id,
                                                 const std::string& stack) {
  const state::Draft draft(*backends.cluster.tables());
  const state::Liveness liveness = liveness_of(backends.cluster);
  schema::ReleaseProgress out;
  if (request_id.empty()) {
    StackRelease present;
    for (const auto& service : orchestrator::services_of(draft, stack)) {
      if (!is_one_off(*service->spec.task)) present.services.push_back(service->spec);
    }
    present.plans.resize(present.services.size());
    add_service_lines(backends, liveness, present, out);
    out.title = "stack " + stack;
    return out;
  }
  const auto append = [](std::string& text, const std::string& more) {
    text += (text.empty() ? "" : " and ") + more;
  };
  for (const auto& [name, newest] : orchestrator::newest_releases(draft)) {
    if (!stack.empty() && name != stack) continue;
    state::Ref<StackRelease> release;
    for (const auto& one : state::releases_of(draft, name)) {
      if (one->origin.request_id == request_id) release = one;
    }
    if (!release) continue;
    append(out.title,
           "release " + std::to_string(release->number) + " of stack " + name +
               (release->restored_number == 0
                    ? ""
                    : " (a rollback to " + std::to_string(release->restored_number) + ")"));
    if (release->phase == ReleasePhase::kFailed)
      append(out.aftermath, orchestrator::aftermath_of(draft, *release));
    if (release == newest) add_service_lines(backends, liveness, *release, out);
    // The stacks of a request have one phase, unless a newer release has replaced one of them.
    if (out.phase == ReleasePhase::kReplaced ||
        (!out.cause.empty() && release->phase != ReleasePhase::kReplaced))
      continue;
    out.phase = release->phase;
    out.trial = release->trial.state;
    out.is_first = release->is_first;
    out.cause = release_cause(draft, liveness, *release);
    out.failed_task = release->failed_task;
  }
  if (out.title.empty()) return not_found("the release no longer exists; was its stack removed?");
  return out;
}

std::vector<schema::Release> release_history(const Backends& backends, const std::string& stack) {
  const state::Draft draft(*backends.cluster.tables());
  const Releases releases = state::releases_of(draft, stack);
  std::vector<schema::Release> list;
  for (const state::Ref<StackRelease>& one : releases) {
    list.push_back({one->number, one->meta.created_at, one->phase, was_rolled_back(releases, *one),
                    one->restored_number, one->origin, one->cause,
                    orchestrator::missing_parts(draft, *one)});
    list.back().trial = one->trial.state;
    if (one->goes_forward()) list.back().forward_cause = one->forward_cause;
    for (const ServiceSpec& spec : one->services)
      list.back().images[spec.name] = spec.task->container.image;
  }
  return list;
}

std::vector<schema::StackOverview> stack_overviews(const Backends& backends) {
  const state::Draft draft(*backends.cluster.tables());
  std::vector<schema::StackOverview> stacks;
  for (const auto& [name, release] : orchestrator::newest_releases(draft)) {
    if (release->has_removed_stack()) continue;
    stacks.push_back({name, release->number, release->phase, release->meta.created_at,
                      release->origin, orchestrator::is_stack_stopped(draft, name),
                      is_under_way(release->phase)
                          ? release_cause(draft, liveness_of(backends.cluster), *release)
                          : release->cause});
    stacks.back().trial = release->trial.state;
    stacks.back().is_first = release->is_first;
    if (release->goes_forward()) stacks.back().forward_cause = forward_text(draft, *release);
    if (!release->failed_task.empty()) stacks.back().failed_task = release->failed_task;
    if (is_under_way(release->phase))
      find_stalls(draft, *release, backends.system.now(), stacks.back());
    if (release->phase == ReleasePhase::kFailed)
      stacks.back().kept = orchestrator::kept_services(draft, *release);
  }
  return stacks;
}

}  // namespace es::daemon::api
