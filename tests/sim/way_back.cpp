#include "tests/sim/way_back.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/orchestrator/releases/history.h"
#include "tests/sim/release_workload.h"

namespace es::sim {

namespace {

constexpr const char* kLedgerStack = "ledger";
constexpr const char* kLedgerService = "ledger_app";
constexpr const char* kLedgerStep = "ledger_migrate";

struct WayBackDraw {
  bool has_volume;
  bool writes;
  bool crashes_late;  // The new version outlasts its monitor period, and so fails its trial.
  bool has_migrated;  // The old version crashes from now on.
  bool is_transient;  // The new version works again after the rollback.
  bool loses_leader;  // while the old version is on trial
  uint64_t replicas;

  bool goes_back() const { return !has_volume || !writes; }
  bool goes_forward() const { return goes_back() && has_migrated && (crashes_late || has_volume); }
};

orchestrator::Command ledger_release(const WayBackDraw& draw, const std::string& version) {
  ServiceSpec step;
  step.name = kLedgerStep;
  step.labels[kStackLabel] = kLedgerStack;
  ServiceSpec app = step;
  app.name = kLedgerService;
  step.mode.replicated_job.emplace();
  step.task.own().container.image = "migrate:" + version;
  step.task.own().restart.condition = RestartCondition::kNone;
  app.mode.replicated = ReplicatedMode{draw.replicas};
  app.task.own().container.image = "ledger:" + version;
  if (draw.has_volume) app.task.own().container.mounts = {{MountType::kVolume, "ledger", "/data"}};
  StackRelease release;
  release.stack = kLedgerStack;
  release.services = {step, app};
  release.origin.request_id = "ledger-" + version;
  return orchestrator::SubmitRelease{{std::move(release)}};
}

class WayBack {
 public:
  WayBack(Cluster& cluster, const WayBackDraw& draw) : cluster_(cluster), draw_(draw) {}

  std::string run() {
    Script& script = cluster_.world().script;
    script.by_image["migrate:1"].exits_with = script.by_image["migrate:2"].exits_with = 0;
    Behaviour& next = script.by_image["ledger:2"];
    next.exits_with = 1;
    next.exits_after = draw_.crashes_late ? seconds(20) : milliseconds(300);
    next.writes = draw_.writes;
    if (!cluster_.command(ledger_release(draw_, "1")).ok() || !reaches(1, ReleasePhase::kSucceeded))
      return "its first release does not succeed";
    script.on_start = [this](const ScriptedRuntime&, const ports::ContainerConfig& config) {
      step_count_ += config.name.starts_with(kLedgerStep);
    };
    if (draw_.has_migrated) script.by_image["ledger:1"].exits_with = 1;
    if (!cluster_.command(ledger_release(draw_, "2")).ok() || !reaches(2, ReleasePhase::kFailed))
      return "its second release does not fail";
    if (releases().back()->kept.empty() != draw_.goes_back())
      return draw_.goes_back() ? "it has not gone back" : "it has gone back with changed data";
    if (draw_.is_transient) next.exits_with.reset();
    if (draw_.loses_leader) reboot_leader();
    return draw_.goes_forward() ? check_forward() : check_stays();
  }

 private:
  Releases releases() const {
    if (cluster_.tables() == nullptr) return {};
    return state::releases_of(state::Draft(*cluster_.tables()), kLedgerStack);
  }

  bool reaches(uint64_t number, std::optional<ReleasePhase> phase) {
    for (int second = 0; second < 600; ++second) {
      const Releases all = releases();
      if (all.size() >= number && (!phase || all[number - 1]->phase == phase)) return true;
      cluster_.run(seconds(1));
    }
    return false;
  }

  void reboot_leader() {
    Board* const leader = cluster_.leader();
    if (leader == nullptr) return;
    cluster_.power_off(*leader);
    cluster_.start(*leader);
    cluster_.run_until(minutes(1), [this] { return cluster_.tables() != nullptr; });
  }

  std::string check_stays() {
    cluster_.run(seconds(45));
    return releases().size() > 2 ? "it has gone forward without a reason" : "";
  }

  std::string check_forward() {
    if (!reaches(3, std::nullopt)) return "it stays with an old version that crashes";
    cluster_.run(draw_.is_transient ? seconds(30) : seconds(90));
    const Releases all = releases();
    const state::Ref<Service> service = cluster_.tables()->service_by_name(kLedgerService);
    if (all.size() != 3 || service->spec.task->container.image != "ledger:2")
      return "it alternates between its versions";
    if (step_count_ != 1) return "its step has run " + std::to_string(step_count_) + " times";
    if (draw_.is_transient && serving_images(cluster_, kLedgerService) !=
                                  std::vector<std::string>(draw_.replicas, "ledger:2"))
      return "its new version does not serve";
    return {};
  }

  Cluster& cluster_;
  const WayBackDraw draw_;
  int step_count_ = 0;
};

}  // namespace

std::string check_way_back(Cluster& cluster, uint64_t seed) {
  Prng prng(seed);
  const WayBackDraw draw{prng.chance(2, 3), prng.chance(1, 3), prng.chance(1, 2), prng.chance(2, 3),
                         prng.chance(2, 3), prng.chance(1, 6), 1 + prng.below(2)};
  WayBack way_back(cluster, draw);
  const std::string wrong = way_back.run();
  cluster.world().script.on_start = nullptr;
  if (!cluster.violation().empty() || wrong.empty()) return cluster.violation();
  std::string text = "stack ledger: " + wrong + "; drawn:";
  for (const bool one : {draw.has_volume, draw.writes, draw.crashes_late, draw.has_migrated,
                         draw.is_transient, draw.loses_leader})
    text += one ? " yes" : " no";
  return text + " " + std::to_string(draw.replicas);
}

}  // namespace es::sim
