#include "tests/sim/release_workload.h"

#include "core/orchestrator/releases/history.h"

namespace es::sim {

namespace {

constexpr const char* kSimulatedStack = "shop";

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

orchestrator::SubmitRelease ReleaseWorkload::draw_release() {
  StackRelease release;
  release.stack = kSimulatedStack;
  release.origin.request_id = std::to_string(++version_);
  const uint64_t faulty = version_ == 1 ? UINT64_MAX : prng_.below(8);
  for (const std::string name : {"migrate", "web", "worker", "agent"}) {
    const bool is_faulty = faulty == release.services.size();
    ServiceSpec& spec = release.services.emplace_back();
    spec.name = name;
    spec.labels[kStackLabel] = kSimulatedStack;
    TaskSpec& task = spec.task.own();
    task.container.image = name + ":" + release.origin.request_id;
    Behaviour& behaviour = cluster_.world().script.by_image[task.container.image];
    behaviour.exits_after = milliseconds(300);
    if (name == "agent")
      spec.mode.global.emplace();
    else
      spec.mode.replicated = ReplicatedMode{name == "web" ? 2 : 1};
    if (name == "migrate") {
      task.restart.condition =
          prng_.chance(1, 2) ? RestartCondition::kNone : RestartCondition::kOnFailure;
      behaviour.exits_with = 0;
      behaviour.exits_after = seconds(2);
    } else if (name == "web") {
      task.container.labels[kDependsOnLabel] = "migrate:service_completed_successfully";
      spec.endpoint = EndpointSpec{{}, {{{}, PortProtocol::kTcp, 80, 8080, PublishMode::kIngress}}};
    }
    if (!is_faulty) continue;
    bad_requests_.insert(release.origin.request_id);
    behaviour.exits_with = 1;
    if (prng_.chance(1, 4)) behaviour.rejects = "no such image";
  }
  return {{std::move(release)}};
}

state::Ref<StackRelease> ReleaseWorkload::newest() {
  Board* const leader = cluster_.leader();
  if (leader == nullptr) return nullptr;
  return orchestrator::newest_releases(state::Draft(*leader->node()->tables()))[kSimulatedStack];
}

bool ReleaseWorkload::is_busy() { return newest() && is_under_way(newest()->phase); }

void ReleaseWorkload::start() {
  static_cast<void>(cluster_.command(draw_release()));
  cluster_.run_until(minutes(1), [this] { return newest() && !is_busy(); });
}

void ReleaseWorkload::step() {
  Board* const leader = cluster_.leader();
  if (leader == nullptr || !prng_.chance(1, is_busy() ? 20 : 3)) return;
  const auto ignore = [](const auto&) {};
  if (prng_.chance(1, 5))
    leader->command(orchestrator::RollBackStack{kSimulatedStack, 0, {std::to_string(++version_)}},
                    ignore);
  else
    leader->command(draw_release(), ignore);
}

// An outage never fails a good release, and all services serve with the last one that has succeeded.
std::string ReleaseWorkload::check() {
  if (!newest() || is_busy()) return "a release does not end";
  const auto releases =
      orchestrator::releases_of(state::Draft(*cluster_.tables()), kSimulatedStack);
  for (const auto& one : releases) {
    const bool is_bad = bad_requests_.contains(one->origin.request_id);
    if (one->phase == (is_bad ? ReleasePhase::kSucceeded : ReleasePhase::kFailed) ||
        !one->kept.empty())
      return "release " + std::to_string(one->number) + " has wrongly " +
             std::string(to_string(one->phase)) + ": " + one->cause;
  }
  const auto good = last_good_release(releases);
  if (!good) return "no release has succeeded";
  for (const ServiceSpec& spec : good->services) {
    const size_t count = spec.name == "migrate" ? 0
                         : spec.mode.global     ? cluster_.size()
                                                : slot_count_of(spec.mode);
    if (serving_images(cluster_, spec.name) != std::vector(count, spec.task->container.image))
      return "service " + spec.name + " does not serve with " + spec.task->container.image;
  }
  return {};
}

std::string ReleaseWorkload::finish() {
  const auto settle = [this] {
    for (int second = 0; second < 180 && !check().empty(); ++second) cluster_.run(seconds(1));
    return cluster_.violation().empty() ? check() : cluster_.violation();
  };
  if (std::string wrong = settle(); !wrong.empty()) return wrong;
  if (!cluster_.command(draw_release()).ok()) return "a release is refused after healing";
  const auto phase = std::array{ReleasePhase::kPulling, ReleasePhase::kUpdating,
                                ReleasePhase::kRollingBack}[prng_.below(3)];
  cluster_.run_until(seconds(12), [&] { return !is_busy() || newest()->phase >= phase; });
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
  return settle();
}

}  // namespace es::sim
