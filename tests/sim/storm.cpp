#include "tests/sim/storm.h"

#include <algorithm>
#include <memory>

#include "tests/sim/cluster.h"
#include "tests/sim/convergence.h"
#include "tests/sim/faults.h"
#include "tests/sim/load.h"

namespace es::sim {

namespace {

constexpr Duration kStormTime = seconds(35);
constexpr Duration kHealTime = minutes(3);
// Twice the time that a dead node may count as alive, and some time to elect a leader
constexpr Duration kAwayTime = seconds(30);
constexpr Duration kConvergencePause = milliseconds(100);

// A quiet storm has few requests and faults, so that Raft rests when some of them strike.
bool is_quiet(uint64_t seed) { return seed % 8 == 5; }

class Storm {
 public:
  explicit Storm(const StormPlan& plan)
      : plan_(plan),
        prng_(plan.seed ^ 0x5707),
        cluster_(options_of(plan.seed)),
        load_(cluster_, plan.seed ^ 0x10ad, load_options_of(plan.seed)),
        load_time_(plan.load_time.value_or(kStormTime)) {
    if (plan.trace_lines > 0) {
      cluster_.world().readable = std::make_unique<Trace>(plan.trace_lines);
    }
  }

  StormResult run();

 private:
  static ClusterOptions options_of(uint64_t seed);
  static LoadOptions load_options_of(uint64_t seed);
  void form();
  std::vector<Fault> draw();
  void storm();
  void calm_down();
  void lose_one();
  std::string judged();
  template <class Make>
  std::string refused_afterwards(Make make);
  std::string refused_afterwards();
  StormResult result(std::string violation = {});

  const StormPlan plan_;
  Prng prng_;
  Cluster cluster_;
  Load load_;
  Duration load_time_;
  std::unique_ptr<Faults> faults_;  // its scheduled actions outlast the storm
  std::vector<std::string> drawn_;  // descriptions of all faults
};

ClusterOptions Storm::options_of(uint64_t seed) {
  Prng prng(seed);
  ClusterOptions options;
  options.seed = seed;
  options.network.datagram_loss_per_mille = prng.below(30);
  options.network.connection_break_per_mille = prng.below(4);
  if (prng.chance(1, 2)) options.network.datagram_double_per_mille = prng.below(50);
  if (prng.chance(1, 2)) options.network.datagram_late_per_mille = prng.below(20);
  if (prng.chance(1, 2)) {
    const auto size = [&prng](uint64_t least, uint64_t below) {
      return static_cast<size_t>(least + prng.below(below));
    };
    options.bounds = {size(5, 60), size(4'000, 200'000), size(0, 20)};
  }
  if (prng.chance(1, 4)) options.max_store_queue = 1 + prng.below(6);
  if (is_quiet(seed)) options.network = {};
  options.sync_time = microseconds(static_cast<int64_t>(200 + prng.below(8'000)));
  return options;
}

LoadOptions Storm::load_options_of(uint64_t seed) {
  Prng prng(seed ^ 0xb19);
  LoadOptions options;
  if (prng.chance(1, 15)) options.max_big_bytes = 150'000;
  if (prng.chance(1, 20)) options.burst_clients = 12;
  options.changes_roles = prng.chance(1, 3);
  options.removes_nodes = prng.chance(1, 3);
  if (is_quiet(seed)) {
    options.clients = 2;
    options.max_pause = seconds(25);
  }
  return options;
}

void Storm::form() {
  const size_t managers = prng_.chance(1, 3) ? 5 : 3;
  const size_t workers = 2 + prng_.below(4);
  NodeDescription description;
  description.platform = {"arm64", "linux", "v8"};
  description.resources.cpu_nano = 4'000'000'000;
  description.resources.memory_bytes = 1'024 << 20;
  description.resources.generic["gpu"] = 2;
  for (size_t i = 0; i < managers + workers; ++i) {
    const bool manager = i < managers;
    cluster_.add((manager ? "m" : "w") + std::to_string(i), description,
                 manager ? NodeRole::kManager : NodeRole::kWorker);
    if (i == 0) cluster_.run(seconds(1));
  }
}

// Draws all faults before the first one strikes, so that the plan can select some of them.
std::vector<Fault> Storm::draw() {
  Prng prng(plan_.seed ^ 0xfa17);
  const uint64_t count = is_quiet(plan_.seed) ? 3 + prng.below(6) : 6 + prng.below(16);
  const std::vector<Fault> all = draw_faults(prng, cluster_.size(), kStormTime, count,
                                             !load_options_of(plan_.seed).changes_roles);
  std::vector<Fault> kept;
  for (size_t i = 0; i < all.size(); ++i) {
    drawn_.push_back(to_string(all[i], cluster_));
    const bool plays = !plan_.faults || std::find(plan_.faults->begin(), plan_.faults->end(), i) !=
                                            plan_.faults->end();
    if (plays) kept.push_back(all[i]);
  }
  return kept;
}

void Storm::storm() {
  faults_ = std::make_unique<Faults>(cluster_, draw());
  faults_->begin();
  if (load_time_.ns > 0) load_.start();
  const Instant began = cluster_.world().schedule.now();
  while (cluster_.world().schedule.now() - began < kStormTime && cluster_.violation().empty()) {
    cluster_.run(seconds(1));
    cluster_.readmit();
    if (cluster_.world().schedule.now() - began >= load_time_) load_.stop();
  }
  load_.stop();
  faults_->end();
}

void Storm::calm_down() {
  NetworkOptions calm;
  cluster_.world().network.set_options(calm);
  cluster_.world().script.by_image.erase("crash");  // services that crashed before run now
}

// A board dies while all others are well. The leader must notice within the time limit
// (Invariants::check_liveness).
void Storm::lose_one() {
  if (!prng_.chance(1, 3)) return;
  Board& board = cluster_.board(prng_.below(cluster_.size()));
  cluster_.power_off(board);
  cluster_.run(kAwayTime);
  cluster_.start(board);
}

StormResult Storm::result(std::string violation) {
  StormResult out;
  out.trace_hash = cluster_.trace_hash();
  out.steps = cluster_.world().steps;
  out.violation = std::move(violation);
  out.virtual_time = cluster_.world().schedule.now() - Instant{0};
  out.faults = drawn_;
  out.load_time = load_time_;
  if (cluster_.world().readable) out.trace = cluster_.world().readable->lines();
  return out;
}

// Adds a read of every manager's final state to the history. It must contain the last acknowledged
// value of every object.
std::string Storm::judged() {
  for (size_t i = 0; i < cluster_.size(); ++i) {
    Board& board = cluster_.board(i);
    if (board.node()->tables() == nullptr) continue;
    std::optional<bool> answered;
    load_.read_all(board, [&answered](bool ok) { answered = ok; });
    cluster_.run_until(seconds(30), [&] { return answered.has_value(); });
    if (!answered.value_or(false)) return board.name() + " does not answer a read after healing";
  }
  return load_.verdict();
}

// The judge accepts every refusal. So check that managers do not refuse valid commands: now
// they must accept a command based on the present state. An update may end in between and change
// the version, so try three times.
template <class Make>
std::string Storm::refused_afterwards(Make make) {
  std::string refusal;
  for (int i = 0; i < 3; ++i) {
    const std::optional<orchestrator::Command> command = make(*cluster_.tables());
    if (!command) return {};
    const auto answer = cluster_.command(*command);
    if (answer.ok()) return {};
    refusal = "a write after healing is refused: " + answer.error().message;
  }
  return refusal;
}

std::string Storm::refused_afterwards() {
  using Made = std::optional<orchestrator::Command>;
  const state::Tables before = *cluster_.tables();
  std::string refusal = refused_afterwards([](const state::Tables& tables) -> Made {
    return orchestrator::UpdateCluster{tables.cluster()->meta.version, tables.cluster()->spec, {}};
  });
  for (const auto& [id, row] : before.rows<es::Node>()) {
    if (!refusal.empty()) return refusal;
    refusal = refused_afterwards([id](const state::Tables& tables) -> Made {
      const auto node = tables.node(id);
      return node ? Made(orchestrator::UpdateNode{id, node->meta.version, node->spec}) : Made();
    });
  }
  for (const auto& [id, row] : before.rows<Service>()) {
    if (!refusal.empty()) return refusal;
    refusal = refused_afterwards([id](const state::Tables& tables) -> Made {
      const auto service = tables.service(id);
      if (!service) return Made();
      ServiceSpec spec = service->spec;
      ++spec.task.own().force_update;
      return orchestrator::UpdateService{id, service->meta.version, std::move(spec), false};
    });
  }
  return refusal;
}

StormResult Storm::run() {
  Behaviour crash;
  if (plan_.seed % 4 == 0) {  // it hangs instead
    crash.health_check = {.test = {"CMD", "check"}, .interval = milliseconds(500), .retries = 1};
    crash.healthy_until = milliseconds(700);
  } else {
    crash.exits_with = 1;
    crash.exits_after = milliseconds(700);
  }
  cluster_.world().script.by_image["crash"] = crash;
  Behaviour once;
  once.exits_with = 0;
  once.exits_after = milliseconds(400);
  cluster_.world().script.by_image["once"] = once;
  form();
  cluster_.run(seconds(8));
  storm();
  if (!cluster_.violation().empty()) return result(cluster_.violation());
  calm_down();
  lose_one();
  bool converged = false;
  const Instant healed_at = cluster_.world().schedule.now();
  while (!converged && cluster_.violation().empty() &&
         cluster_.world().schedule.now() - healed_at < kHealTime) {
    cluster_.run(kConvergencePause);
    cluster_.readmit();
    converged = load_.tidy() && not_converged(cluster_).empty();
  }
  if (!cluster_.violation().empty()) return result(cluster_.violation());
  if (!converged) return result("no convergence after healing: " + not_converged(cluster_));
  if (load_time_.ns == 0) return result();
  if (std::string unexplained = judged(); !unexplained.empty()) return result(unexplained);
  return result(refused_afterwards());
}

}  // namespace

StormResult run_storm(const StormPlan& plan) { return Storm(plan).run(); }

}  // namespace es::sim
