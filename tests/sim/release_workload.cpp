#include "tests/sim/release_workload.h"

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/release_view.h"
#include "core/placement/data_group.h"
#include "core/planner/release_plan.h"
#include "core/state/dirty.h"

namespace es::sim {

namespace {

// It covers the grace period of a trial after a power cut, and two crashes at the longest backoff.
constexpr int kSettleTimeoutSeconds = 420;

std::vector<state::Ref<Service>> drawn_services(const state::Tables& tables) {
  return orchestrator::services_of(state::Draft(tables), kDrawnStackName);
}

// Returns true if tasks of the service may start for a reason that is older than the next release.
// A rebalance goes on, a task that has failed over returns to its board, and a board that was
// paused catches up. A step whose board was away still runs for the last release.
bool has_starts_ahead(const state::Tables& tables, const Service& service) {
  const auto will_start = [&](const state::Ref<Task>& task) {
    return !is_terminal(task->status.state) &&
           (!task->home_node.empty() || DrawnStack::is_step(service.spec) ||
            state::is_dirty(service, *task, tables.node(task->node_id).get()));
  };
  return service.is_rebalancing ||
         std::ranges::any_of(tables.tasks_of_service(service.id), will_start);
}

// Returns what a manager makes of the files that `command` stands for.
Result<orchestrator::SubmitRelease> planned(const state::Tables& tables,
                                            const orchestrator::SubmitRelease& command) {
  const StackRelease& release = command.releases.front();
  planner::ReleaseInputs inputs{{{}, release.origin, command.prunes}};
  for (const ServiceSpec& spec : release.services)
    inputs.order.stacks[release.stack].services.push_back({{}, spec});
  state::Liveness liveness;
  for (const auto& [id, node] : tables.rows<Node>()) liveness.set(id, NodeState::kReady);
  const planner::PlanTools tools{
      [](std::string_view content) { return std::string(content); },
      [](const ServiceSpec&, const ServiceSpec&) { return std::vector<std::string>(); }};
  ES_TRY(
      planner::ReleasePlan plan,
      planner::plan_release({tables, liveness, tables.cluster()->meta.updated_at, tools}, inputs));
  // The drawn failure actions are in no specification, so the planner cannot know them.
  plan.release.releases.front().plans = release.plans;
  ES_ASSERT(plan.preparations.empty() && plan.release.releases == command.releases);
  return std::move(plan.release);
}

}  // namespace

std::vector<std::string> serving_images(Cluster& cluster, const std::string& service) {
  std::vector<std::string> images;
  for (size_t i = 0; i < cluster.size(); ++i) {
    Board& board = cluster.board(i);
    if (!board.is_up()) continue;
    for (const auto& [id, local] : board.node()->agent().tasks()) {
      if (local.task.service_name == service &&
          local.container == agent::ContainerPhase::kRunning && board.runtime().runs(id) &&
          is_serving(local.status))
        images.push_back(local.task.spec->container.image);
    }
  }
  return images;
}

orchestrator::Command ReleaseWorkload::draw_command() {
  const ReleaseOrigin origin{std::to_string(++request_count_)};
  if (prng_.chance(1, 6)) {
    rolled_back_until_ = stack_.newest_version();
    return orchestrator::RollBackStack{kDrawnStackName, 0, origin};
  }
  StackRelease release = stack_.edit(prng_.chance(2, 5));
  release.origin = origin;
  orchestrator::SubmitRelease command{{std::move(release)}, prng_.chance(4, 5)};
  Board* const leader = cluster_.leader();
  if (leader == nullptr) return command;
  // The leader must refuse by itself what the planner refuses, because its tables may be newer.
  return planned(*leader->node()->tables(), command).value_or(command);
}

// No program opens its data twice, and no old version opens what a newer one has written.
void ReleaseWorkload::on_start(const ScriptedRuntime& board, const ports::ContainerConfig& config) {
  const auto image = std::ranges::find_if(
      config.env, [](const std::string& one) { return one.starts_with(kImageVariable); });
  if (image == config.env.end()) return;
  const auto [program, version] =
      cut_at(std::string_view(*image).substr(kImageVariable.size()), ':');
  Container started{&board,
                    config.task,
                    config.name.substr(0, config.name.rfind('.')),
                    std::string(program),
                    parse_count(version).value_or(0),
                    {}};
  // With a bad setting, a program follows another script.
  const auto& scripts = board.script().by_image;
  started.has_written = scripts.at(image->substr(kImageVariable.size())).writes ||
                        std::ranges::count(config.env, kBadSetting) > 0;
  for (const Mount& mount : config.mounts) {
    if (mount.is_volume()) started.volume = mount.source;
  }
  for (const Container& other : containers_) {
    if (started.volume.empty() || !violation_.empty()) break;
    if (other.board != &board || other.volume != started.volume || other.program != program ||
        other.task == started.task)
      continue;
    if (board.runs(other.task))
      violation_ = started.slot + " opens " + started.volume + " beside " + other.slot;
    if (other.has_written && other.version > std::max(started.version, rolled_back_until_))
      violation_ = started.slot + " opens " + started.volume + " with " + *image +
                   " after version " + std::to_string(other.version);
  }
  containers_.push_back(std::move(started));
}

state::Ref<StackRelease> ReleaseWorkload::newest() {
  Board* const leader = cluster_.leader();
  if (leader == nullptr) return nullptr;
  return orchestrator::newest_releases(state::Draft(*leader->node()->tables()))[kDrawnStackName];
}

bool ReleaseWorkload::is_busy() {
  const state::Ref<StackRelease> release = newest();
  if (!release || !is_under_way(release->phase)) return false;
  const state::Draft draft(*cluster_.tables());
  state::Liveness healed;
  for (const auto& node : draft.nodes()) healed.set(node->id, NodeState::kReady);
  return orchestrator::ReleaseView(draft, healed, *release).wait_reason().empty();
}

bool ReleaseWorkload::awaits_backoff() {
  if (!is_busy()) return false;
  for (const state::Ref<Service>& service : drawn_services(*cluster_.tables())) {
    if (!service->rollout || !awaits_verdict(service->rollout->stage)) continue;
    for (const state::Ref<Task>& task : cluster_.tables()->tasks_of_service(service->id)) {
      if (task->desired_state == TaskState::kReady && task->start_delay >= minutes(1)) return true;
    }
  }
  return false;
}

void ReleaseWorkload::start() {
  cluster_.world().script.on_start = std::bind_front(&ReleaseWorkload::on_start, this);
  StackRelease release = stack_.file();
  release.origin.request_id = "first";
  static_cast<void>(cluster_.command(orchestrator::SubmitRelease{{std::move(release)}}));
  if (!cluster_.run_until(
          minutes(1), [this] { return newest() && newest()->phase == ReleasePhase::kSucceeded; }))
    violation_ = "the first release does not succeed";
}

void ReleaseWorkload::step() {
  Board* const leader = cluster_.leader();
  if (leader != nullptr && prng_.chance(1, is_busy() ? 20 : 3))
    leader->command(draw_command(), [](const auto&) {});
}

bool ReleaseWorkload::waits_for_data(const Service& service) {
  return std::ranges::any_of(cluster_.tables()->tasks_of_service(service.id), [](const auto& task) {
    return state::needs_node(*task) && task->status.reason == TaskReason::kVolume;
  });
}

void ReleaseWorkload::note_untried_services() {
  const state::Ref<StackRelease> release = newest();
  if (!release || release->phase != ReleasePhase::kSucceeded ||
      release->trial.state == TrialState::kRunning)
    return;
  for (const state::Ref<Service>& service : drawn_services(*cluster_.tables())) {
    if (waits_for_data(*service)) untried_.emplace(release->number, service->spec.name);
  }
}

// Returns true if the service cannot work: it or a dependency is faulty, or waits for lost data.
bool ReleaseWorkload::is_broken(const std::string& name) {
  const state::Ref<Service> service = cluster_.tables()->service_by_name(name);
  if (!service || stack_.is_faulty(service->spec) || waits_for_data(*service)) return true;
  return std::ranges::any_of(dependencies_of(service->spec.task->container.labels),
                             [&](const Dependency& one) { return is_broken(one.service); });
}

// An outage never fails a good release, and a bad one does not stay.
std::string ReleaseWorkload::check_verdicts() {
  for (const auto& release :
       state::releases_of(state::Draft(*cluster_.tables()), kDrawnStackName)) {
    const auto is_faulty = [this](const ServiceSpec& spec) { return stack_.is_faulty(spec); };
    if (release->phase == ReleasePhase::kFailed &&
        std::ranges::none_of(release->services, is_faulty))
      return "the good release " + std::to_string(release->number) + " has failed";
  }
  const StackRelease& release = *newest();
  if (release.goes_forward()) return {};
  for (size_t i = 0; i < release.plans.size() && release.phase == ReleasePhase::kSucceeded; ++i) {
    const ServicePlan& plan = release.plans[i];
    if (!plan.has_new_version() || plan.was_crashing || !stack_.is_faulty(release.services[i]) ||
        untried_.contains({release.number, release.services[i].name}))
      continue;
    if (std::ranges::none_of(orchestrator::prerequisites_of(release, i),
                             [this](const std::string& name) { return is_broken(name); }))
      return "the faulty service " + release.services[i].name + " has not failed its release";
  }
  return {};
}

std::string ReleaseWorkload::check_services() {
  if (!newest() || is_busy()) return "a release neither ends nor says what it waits for";
  const StackRelease& release = *newest();
  const auto services = drawn_services(*cluster_.tables());
  if (is_under_way(release.phase)) {
    const bool has_cause = std::ranges::any_of(
        services, [this](const auto& one) { return is_broken(one->spec.name); });
    return has_cause ? "" : "a release waits without a cause";
  }
  if (release.phase == ReleasePhase::kSucceeded && services.size() != release.services.size())
    return "the stack has other services than its release";
  for (const state::Ref<Service>& service : services) {
    const ServiceSpec& spec = service->spec;
    if (service->rollout || service->stopped_by != StoppedBy::kNobody)
      return "the release still holds service " + spec.name;
    if (release.phase == ReleasePhase::kSucceeded && !has_version(release, spec))
      return "service " + spec.name + " lacks the version of its release";
    if (service->endpoint.ports != spec.endpoint.value_or(EndpointSpec()).ports)
      return "service " + spec.name + " has other ports than it should";
    // A paused update may leave tasks of both versions.
    if (is_broken(spec.name) || is_update_paused(*service)) continue;
    const size_t count = DrawnStack::is_step(spec) ? 0
                         : spec.mode.global        ? cluster_.size()
                                                   : slot_count_of(spec.mode);
    if (serving_images(cluster_, spec.name) != std::vector(count, spec.task->container.image))
      return "service " + spec.name + " does not serve with " + spec.task->container.image;
  }
  return check_verdicts();
}

// No release removes a volume or a mirror. After a failure, each service has its old version, has gone
// again, or is listed as kept, for a reason.
std::string ReleaseWorkload::check_outcome(const state::Tables& before) {
  const state::Tables& now = *cluster_.tables();
  for (const auto& [id, copy] : before.rows<VolumeCopy>()) {
    if (!copy->name.starts_with("data") || copy->state != CopyState::kBound || !copy->exists())
      continue;
    const auto is_as_safe = [was_mirrored = copy->is_mirrored()](const auto& one) {
      return one->exists() && (one->is_mirrored() || !was_mirrored);
    };
    if (std::ranges::none_of(now.copies_named(copy->name), is_as_safe))
      return "volume " + copy->name + " or its mirror has gone";
  }
  const StackRelease& release = *newest();
  if (release.phase != ReleasePhase::kFailed) return {};
  for (const state::Ref<Service>& service : drawn_services(now)) {
    const ServiceSpec& spec = service->spec;
    const state::Ref<Service> old = before.service_by_name(spec.name);
    const bool is_kept = std::ranges::count(release.kept, spec.name) > 0;
    if (!is_kept && !old) return "the added service " + spec.name + " stays";
    // A service that had not passed may go back further.
    if (!old || old->has_spec_failed || stack_.is_faulty(old->spec)) continue;
    if (!is_kept && !is_same_version(old->spec, spec))
      return "service " + spec.name + " has not gone back";
    const ContainerSpec& was = old->spec.task->container;
    const ContainerSpec& is = spec.task->container;
    const bool is_safe = is.mounts.empty() || (is.image == was.image && is.mounts == was.mounts);
    const bool may_pause =
        std::ranges::count(release.plans, FailureAction::kPause, &ServicePlan::failure_action) > 0;
    if (is_kept && is_safe && release.kept.size() == 1 && !may_pause)
      return "service " + spec.name + " is kept without a reason";
  }
  const auto history = state::releases_of(state::Draft(now), kDrawnStackName);
  for (const state::Ref<Service>& old : drawn_services(before)) {
    // A service of no release in the history may be removed if another service has its data.
    const bool is_named = std::ranges::any_of(history, [&](const auto& one) {
      return std::ranges::count(one->services, old->spec.name, &ServiceSpec::name) > 0;
    });
    const auto has_its_data = [&](const auto& other) {
      return placement::shares_data(*old->spec.task, *other->spec.task);
    };
    if (!is_named && std::ranges::any_of(drawn_services(now), has_its_data)) continue;
    if (!now.service(old->id) && release.kept.empty())
      return "the pruned service " + old->spec.name + " has not returned";
  }
  return {};
}

// A deploy runs each step once, also one that nothing awaits, and a rollback none.
// Neither restarts another unchanged service, except for a changed step with its data, and a guest
// with its owner.
// Pre: no board has failed since `before`.
std::string ReleaseWorkload::check_starts(const state::Tables& before, size_t first_container) {
  const StackRelease& release = *newest();
  if (release.phase != ReleasePhase::kSucceeded) return {};
  // A deploy that changes nothing makes no release, so the plans may be those of earlier files.
  const bool is_new = release.origin.request_id == std::to_string(request_count_);
  const StackRelease files = stack_.file();
  const auto is_unchanged = [&](const ServiceSpec& spec) {
    const state::Ref<Service> old = before.service_by_name(spec.name);
    return old && is_same_version(old->spec, spec);
  };
  const auto starts_of = [&](const std::string& service) {
    return std::count_if(containers_.begin() + static_cast<ptrdiff_t>(first_container),
                         containers_.end(),
                         [&](const Container& one) { return one.slot.starts_with(service + "."); });
  };
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const ServiceSpec& spec = release.services[i];
    const auto starts = starts_of(spec.name);
    if (is_guest(*spec.task) && starts_of(std::string(network_owner_of(*spec.task))) > 0) continue;
    const auto awaits_it = [&](const ServiceSpec& other) {
      return std::ranges::count(dependencies_of(other.task->container.labels), spec.name,
                                &Dependency::service) > 0;
    };
    const auto is_changed_with_its_data = [&](const ServiceSpec& other) {
      return !is_unchanged(other) && !spec.task->container.mounts.empty() &&
             other.task->container.mounts == spec.task->container.mounts;
    };
    const bool is_orphan =
        is_new ? release.plans[i].is_orphan
               : std::ranges::count(files.services, spec.name, &ServiceSpec::name) == 0;
    std::optional<int> expected;
    if (DrawnStack::is_step(spec) && (spec.mode.replicated_job || is_unchanged(spec) ||
                                      std::ranges::any_of(release.services, awaits_it)))
      expected = release.restored_number == 0 && !is_orphan ? 1 : 0;
    else if (is_unchanged(spec) && std::ranges::none_of(release.services, is_changed_with_its_data))
      expected = 0;
    if (expected && starts != *expected)
      return "service " + spec.name + " has started " + std::to_string(starts) + " times";
  }
  return {};
}

std::string ReleaseWorkload::describe() {
  if (cluster_.tables() == nullptr) return {};
  std::string text;
  const auto words_of = [this](const ServiceSpec& spec) {
    const ContainerSpec& container = spec.task->container;
    std::string words = "\n      " + spec.name + " " + joined_with(container.env, " ") +
                        (stack_.is_faulty(spec) ? " (faulty)" : "");
    for (const Mount& mount : container.mounts) words += " " + mount.source;
    for (const PublishedPort& port : spec.endpoint.value_or(EndpointSpec()).ports)
      words += " :" + std::to_string(port.published);
    for (const Dependency& one : dependencies_of(container.labels)) words += " >" + one.service;
    return words;
  };
  for (const auto& release :
       state::releases_of(state::Draft(*cluster_.tables()), kDrawnStackName)) {
    text += "\n    release " + std::to_string(release->number) + " " +
            std::string(to_string(release->phase)) + " " + release->cause + "; restores " +
            std::to_string(release->restored_number) + "; kept: " + joined_with(release->kept, " ");
    for (size_t i = 0; i < release->plans.size(); ++i) {
      if (release->plans[i].change != ServiceChange::kNone)
        text += words_of(release->services[i]) + ": " +
                std::string(to_string(release->plans[i].change));
    }
  }
  text += "\n    services";
  for (const state::Ref<Service>& service : drawn_services(*cluster_.tables())) {
    text += words_of(service->spec) + (is_suspended(*service) ? " (suspended)" : "");
    if (service->rollout) text += " " + std::string(to_string(service->rollout->stage));
    for (const state::Ref<Task>& task : cluster_.tables()->tasks_of_service(service->id)) {
      if (!is_terminal(task->status.state))
        text += " [" + task->spec->container.image + " " + task->status.message + " " +
                task->status.err + "]";
    }
  }
  return text;
}

std::string ReleaseWorkload::settle() {
  for (int second = 0;
       second < kSettleTimeoutSeconds && violation_.empty() && !check_services().empty(); ++second)
    cluster_.run(seconds(1));
  if (!cluster_.violation().empty()) return cluster_.violation();
  return violation_.empty() ? check_services() : violation_;
}

void ReleaseWorkload::cut_power() {
  const auto phase = std::array{ReleasePhase::kPulling, ReleasePhase::kUpdating,
                                ReleasePhase::kRollingBack}[prng_.below(3)];
  cluster_.run_until(seconds(25), [&] { return !newest() || newest()->phase >= phase; });
  if (phase == ReleasePhase::kUpdating)
    cluster_.run(milliseconds(static_cast<int64_t>(prng_.below(10'000))));
  std::vector<Board*> cut;
  const bool cuts_site = prng_.chance(1, 2);
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (cuts_site || &cluster_.board(i) == cluster_.leader()) cut.push_back(&cluster_.board(i));
  }
  for (Board* board : cut) cluster_.power_off(*board);
  cluster_.run(seconds(static_cast<int64_t>(prng_.below(30))));
  for (Board* board : cut) cluster_.start(*board);
  cluster_.run(seconds(10));
}

// A slot whose old version could run is never down because of a release that waits.
std::string ReleaseWorkload::check_waiting_release() {
  std::vector<state::Ref<Service>> services = drawn_services(*cluster_.tables());
  if (newest()->phase != ReleasePhase::kSucceeded ||
      cluster_.tables()->cluster()->reboot.is_running() ||
      std::ranges::any_of(services, [this](const auto& one) { return is_broken(one->spec.name); }))
    return {};
  std::erase_if(services, [](const auto& one) { return DrawnStack::is_step(one->spec); });
  if (services.empty()) return {};
  const std::string name = services[prng_.below(services.size())]->spec.name;
  const std::vector<std::string> images = serving_images(cluster_, name);
  StackRelease release;
  release.stack = kDrawnStackName;
  release.origin.request_id = std::to_string(++request_count_);
  // A file that named an old step again would ask for it to run.
  for (size_t i = 0; i < newest()->services.size(); ++i) {
    const ServiceSpec& spec = newest()->services[i];
    if (!newest()->plans[i].is_orphan || !DrawnStack::is_step(spec))
      release.services.push_back(spec);
  }
  for (ServiceSpec& spec : release.services) {
    if (spec.name == name) spec.task.own().resources.reservations.cpu_nano = 1'000'000'000'000;
  }
  if (const auto accepted = cluster_.command(orchestrator::SubmitRelease{{std::move(release)}});
      !accepted.ok())
    return "a release that cannot be placed is refused: " + accepted.error().message;
  const auto serves = [&] { return serving_images(cluster_, name) == images; };
  cluster_.run(seconds(30));
  for (int faults = 0; faults < 3; ++faults) {
    if (prng_.chance(1, 2)) cut_power();
    const auto last =
        std::find_if(containers_.rbegin(), containers_.rend(),
                     [&](const Container& one) { return one.slot.starts_with(name + "."); });
    for (size_t i = 0; i < cluster_.size() && last != containers_.rend(); ++i) {
      if (cluster_.board(i).is_up()) cluster_.board(i).runtime().kill(last->task, 137);
    }
    cluster_.run(seconds(static_cast<int64_t>(1 + prng_.below(10))));
    if (!cluster_.run_until(seconds(kSettleTimeoutSeconds), [&] { return newest() && serves(); }))
      return "service " + name + " is down while its release waits";
  }
  const ReleaseOrigin origin{std::to_string(++request_count_)};
  static_cast<void>(cluster_.command(orchestrator::RollBackStack{kDrawnStackName, 0, origin}));
  return settle();
}

std::string ReleaseWorkload::finish(int count) {
  std::string wrong = settle();
  for (int left = count; left > 0 && wrong.empty(); --left) {
    const state::Tables before = *cluster_.tables();
    const state::Ref<StackRelease> last = newest();
    const size_t first_container = containers_.size();
    bool is_calm =
        last->phase == ReleasePhase::kSucceeded && !before.cluster()->reboot.is_running();
    for (const state::Ref<Service>& service : drawn_services(before)) {
      if (is_broken(service->spec.name) || has_starts_ahead(before, *service)) is_calm = false;
    }
    const orchestrator::Command command = draw_command();
    if (const auto accepted = cluster_.command(command); !accepted.ok()) {
      // Without --prune, an old service may have the data or the port of a new one.
      const auto* deploy = std::get_if<orchestrator::SubmitRelease>(&command);
      if (deploy != nullptr && deploy->prunes)
        wrong = "a release is refused: " + accepted.error().message;
      continue;
    }
    if (left == 1) cut_power();
    wrong = settle();
    if (!wrong.empty() || is_under_way(last->phase)) continue;
    wrong = check_outcome(before);
    if (wrong.empty() && is_calm && left > 1) wrong = check_starts(before, first_container);
  }
  if (wrong.empty()) wrong = check_waiting_release();
  if (!wrong.empty()) return wrong + describe();
  cluster_.world().script.on_start = nullptr;
  return {};
}

}  // namespace es::sim
