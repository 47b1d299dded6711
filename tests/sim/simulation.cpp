#include "tests/sim/simulation.h"

#include <algorithm>
#include <memory>

#include "core/base/text.h"
#include "core/model/restart_policy.h"
#include "core/orchestrator/commands/volume_abandon.h"
#include "core/volumes/moves.h"
#include "tests/sim/backup.h"
#include "tests/sim/channel_workload.h"
#include "tests/sim/cluster.h"
#include "tests/sim/convergence.h"
#include "tests/sim/faults.h"
#include "tests/sim/image_workload.h"
#include "tests/sim/placement_workload.h"
#include "tests/sim/release_workload.h"
#include "tests/sim/succession_workload.h"
#include "tests/sim/way_back.h"
#include "tests/sim/workload.h"

namespace es::sim {

namespace {

// Faults begin within this time. Longer than kMaxLivenessLag, so that nodes go down and return.
constexpr Duration kFaultPhaseDuration = seconds(35);
// With a channel, this is a day and a half of the timer, and enough for a release to go back twice.
constexpr Duration kChannelFaultPhaseDuration = minutes(25);
// This is several times the delay of a succession.
constexpr Duration kSuccessionFaultPhaseDuration = minutes(3);
// After the faults. Must exceed the longest wait in the product that a run can meet, such as
// orchestrator::kOldTaskTimeout.
constexpr Duration kConvergenceTimeout = minutes(3);
// Twice the time that a dead node may count as alive, and some time to elect a leader
constexpr Duration kOutageDuration = seconds(30);
constexpr Duration kConvergenceCheckInterval = milliseconds(100);

// A quiet run has few requests and faults, so that some of them find Raft quiescent.
bool is_quiet(uint64_t seed) { return seed % 8 == 5; }

bool fetches_images(uint64_t seed) { return seed % 4 == 2; }

bool runs_releases(const SimulationPlan& plan) {
  return plan.load == Load::kStack || (plan.load == Load::kMixed && plan.seed % 8 == 7);
}
bool runs_reboots(uint64_t seed) { return seed % 8 == 3 || seed % 16 == 9; }
bool runs_upgrades(uint64_t seed) { return seed % 8 == 1; }

// All managers are lost at the end of the run, and a backup from the fault phase is restored.
bool loses_managers(uint64_t seed) { return seed == next_restore_seed(seed); }

// Nobody attends these sites, so their faults lose no data.
bool is_unattended(Load load) { return load == Load::kChannel || load == Load::kSuccession; }
Duration unattended_duration(Load load) {
  return load == Load::kChannel ? kChannelFaultPhaseDuration : kSuccessionFaultPhaseDuration;
}

class Simulation {
 public:
  explicit Simulation(const SimulationPlan& plan)
      : plan_(plan),
        prng_(plan.seed ^ 0x5707),
        cluster_(options_of(plan)),
        workload_(cluster_, plan.seed ^ 0x10ad, workload_options_of(plan.seed)),
        load_time_(plan.load_time.value_or(kFaultPhaseDuration)) {
    if (plan.trace_lines > 0) {
      cluster_.world().readable = std::make_unique<Trace>(plan.trace_lines);
    }
  }

  SimulationResult run();

 private:
  static ClusterOptions options_of(const SimulationPlan& plan);
  static WorkloadOptions workload_options_of(uint64_t seed);
  void form_cluster();
  std::vector<Fault> select_faults();
  void run_faults();
  template <class Clients>
  SimulationResult run_unattended(Clients& clients);
  void stop_background_faults();
  void power_cycle_one();
  void start_upgrade();
  void start_reboot();
  bool await_reboot();
  void follow_advice();
  std::string converge();
  std::string restore_after_disaster();
  std::string check_history();
  template <class Make>
  std::string check_writes_accepted(Make make);
  std::string check_writes_accepted();
  SimulationResult result(std::string violation = {});

  const SimulationPlan plan_;
  Prng prng_;
  Cluster cluster_;
  Workload workload_;
  ImageWorkload images_{cluster_, plan_.seed ^ 0x1a6e};
  ReleaseWorkload releases_{cluster_, plan_.seed ^ 0x4e1e};
  PlacementWorkload placement_{cluster_, plan_.seed ^ 0x91ac};
  std::unique_ptr<ChannelWorkload> channel_;
  SuccessionWorkload successions_{cluster_, plan_.seed ^ 0x5a7e};
  Duration load_time_;
  Prng operator_prng_{plan_.seed ^ 0x0be7};  // draws the upgrades, backups and disasters
  std::optional<Backup> backup_;
  std::unique_ptr<FaultInjector> faults_;  // its scheduled actions outlast the fault phase
  std::vector<std::string> drawn_;         // descriptions of all faults
};

ClusterOptions Simulation::options_of(const SimulationPlan& plan) {
  const uint64_t seed = plan.seed;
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
  if (plan.load == Load::kSuccession) options.labels = SuccessionWorkload::cluster_labels(seed);
  if (seed % 4 == 3 && plan.load != Load::kChannel)
    options.labels[kFloatingAddressLabel] = "10.77.200.1/16";
  options.sync_time = microseconds(static_cast<int64_t>(200 + prng.below(8'000)));
  return options;
}

WorkloadOptions Simulation::workload_options_of(uint64_t seed) {
  Prng prng(seed ^ 0xb19);
  WorkloadOptions options;
  if (prng.chance(1, 15)) options.max_big_bytes = 150'000;
  if (prng.chance(1, 20)) options.burst_clients = 12;
  options.changes_roles = prng.chance(1, 3);
  options.removes_nodes = prng.chance(1, 3);
  if (is_quiet(seed)) {
    options.clients = 2;
    options.max_interval = seconds(25);
  }
  return options;
}

void Simulation::form_cluster() {
  size_t managers = 3;
  size_t workers = 1;
  if (plan_.load == Load::kMixed) {
    if (prng_.chance(1, 3)) managers = 5;
    workers = 2 + prng_.below(4);
  } else if (plan_.load == Load::kPlacement) {
    workers = prng_.below(3);
  } else if (plan_.load == Load::kChannel) {
    if (prng_.chance(3, 4)) managers = 1;
    workers = prng_.chance(1, 6) ? 1 : 0;
  }
  NodeDescription description;
  description.platform = {"arm64", "linux", "v8"};
  description.resources.cpu_nano = 4'000'000'000;
  description.resources.memory_bytes = 1'024 << 20;
  description.resources.generic["gpu"] = 2;
  for (size_t i = 0; i < managers + workers; ++i) {
    const bool manager = i < managers;
    if (plan_.load == Load::kPlacement)
      description.resources.memory_bytes = placement_.draw_memory_bytes();
    cluster_.add((manager ? "m" : "w") + std::to_string(i), description,
                 manager ? NodeRole::kManager : NodeRole::kWorker);
    if (i == 0) cluster_.run(seconds(1));
  }
}

// Draws all faults before the first one begins, so that the plan can select some of them.
std::vector<Fault> Simulation::select_faults() {
  Prng prng(plan_.seed ^ 0xfa17);
  const uint64_t count =
      is_quiet(plan_.seed) || plan_.load != Load::kMixed ? 3 + prng.below(6) : 6 + prng.below(16);
  const std::vector<Fault> all =
      is_unattended(plan_.load)
          ? draw_transient_faults(prng, cluster_.size(), unattended_duration(plan_.load), 4 * count)
          : draw_faults(prng, cluster_.size(), kFaultPhaseDuration, count,
                        !workload_options_of(plan_.seed).changes_roles);
  std::vector<Fault> kept;
  for (size_t i = 0; i < all.size(); ++i) {
    drawn_.push_back(to_string(all[i], cluster_));
    const bool is_selected = !plan_.faults || std::find(plan_.faults->begin(), plan_.faults->end(),
                                                        i) != plan_.faults->end();
    if (is_selected) kept.push_back(all[i]);
  }
  return kept;
}

void Simulation::run_faults() {
  faults_ = std::make_unique<FaultInjector>(cluster_, select_faults());
  faults_->begin();
  if (load_time_.ns > 0 && plan_.load == Load::kMixed) workload_.start();
  const Instant began = cluster_.world().schedule.now();
  while (cluster_.world().schedule.now() - began < kFaultPhaseDuration &&
         cluster_.violation().empty()) {
    cluster_.run(seconds(1));
    cluster_.readmit();
    if (cluster_.world().schedule.now() - began >= load_time_)
      workload_.stop();
    else if (fetches_images(plan_.seed) && plan_.load == Load::kMixed)
      images_.step();
    if (runs_releases(plan_)) releases_.step();
    if (plan_.load == Load::kPlacement) placement_.step();
    if (runs_upgrades(plan_.seed) && operator_prng_.chance(1, 8)) start_upgrade();
    if (runs_reboots(plan_.seed) && operator_prng_.chance(1, 16)) start_reboot();
    if (loses_managers(plan_.seed) && (!backup_ || operator_prng_.chance(1, 20))) {
      if (auto taken = take_backup(cluster_); taken.ok()) backup_ = std::move(taken).value();
    }
  }
  workload_.stop();
  faults_->end();
}

template <class Clients>
SimulationResult Simulation::run_unattended(Clients& clients) {
  faults_ = std::make_unique<FaultInjector>(cluster_, select_faults());
  faults_->begin();
  load_time_ = plan_.load_time.value_or(unattended_duration(plan_.load));
  for (Duration time; time < load_time_ && cluster_.violation().empty(); time = time + seconds(1)) {
    cluster_.run(seconds(1));
    cluster_.readmit();
    clients.step();
  }
  faults_->end();
  stop_background_faults();
  return result(clients.finish());
}

// The cluster may refuse the command, for example while too few managers are ready.
void Simulation::start_upgrade() {
  Board* const manager = cluster_.leader();
  if (manager == nullptr) return;
  orchestrator::StartUpgrade command{"", "", true};
  if (operator_prng_.chance(3, 4)) {
    Program program{"new"};
    // All programs of a run have one level, because real nodes refuse to go back to a lower one.
    program.feature_level += plan_.seed % 16 == 1;
    if (operator_prng_.chance(1, 3))
      program.conduct =
          operator_prng_.chance(1, 2) ? Program::Conduct::kCrashes : Program::Conduct::kHangs;
    command = cluster_.upgrades().upload(*manager, program);
  }
  cluster_.world().schedule.after(
      milliseconds(500), [manager, command] { manager->command(command, [](const auto&) {}); });
}

void Simulation::start_reboot() {
  Board* const manager = cluster_.leader();
  if (manager == nullptr) return;
  orchestrator::RebootNodes command;
  for (int i = 0; i < 2; ++i)
    command.nodes.push_back(
        cluster_.board(static_cast<size_t>(operator_prng_.next() % cluster_.size())).id());
  manager->command(command, [](const auto&) {});
}

// The time for convergence begins after the last reboot. Each of its phases has a timeout.
bool Simulation::await_reboot() {
  const Instant deadline = cluster_.world().schedule.now() + kRebootTimeout * 2;
  while (cluster_.violation().empty()) {
    if (cluster_.leader() != nullptr && !cluster_.tables()->cluster()->reboot.is_running()) break;
    if (cluster_.world().schedule.now() > deadline) return false;
    cluster_.run(seconds(1));
    cluster_.readmit();
  }
  return true;
}

// A promotion is refused while a directory ties the same task to the old node, and says to abandon that.
orchestrator::Command promotion(const state::Tables& tables, const std::string& name,
                                const std::string& node) {
  const state::Draft draft(tables);
  for (const auto& copy : draft.copies_named(name)) {
    if (!orchestrator::is_on_node(draft, *copy, node)) continue;
    for (const auto& other : volumes::mounted_together(draft, copy)) {
      if (other->is_host_path())
        return orchestrator::AbandonVolume{other->name, other->node_id.to_string()};
    }
  }
  return orchestrator::PromoteVolume{name, node};
}

// After a restore, two boards may claim a volume, or a newer image may have opened it.
// The operator follows the advice of the pending task.
void Simulation::follow_advice() {
  Board* const manager = cluster_.leader();
  if (manager == nullptr || manager->node()->membership().restored_at == WallTime{}) return;
  for (const auto& [id, task] : manager->node()->tables()->rows<Task>()) {
    const auto words = split_nonempty(*task->status.advice, ' ');
    if (state::needs_node(*task) && task->status.err.find("another image") != std::string::npos) {
      const auto service = manager->node()->tables()->service(task->service_id);
      if (!service || service->spec.task->force_update != task->spec->force_update) continue;
      orchestrator::UpdateService update{service->id, service->meta.version, service->spec};
      ++update.spec.task.own().force_update;
      return manager->command(std::move(update), [](const auto&) {});
    }
    if (!state::needs_node(*task) || words.size() != 6 || words[1] != "volume") continue;
    // The words are "edgeswarm volume abandon|promote NAME --node NODE".
    const std::string name(words[3]);
    const std::string node(words[5]);
    if (words[2] == "promote")
      return manager->command(promotion(*manager->node()->tables(), name, node),
                              [](const auto&) {});
    return manager->command(orchestrator::AbandonVolume{name, node}, [](const auto&) {});
  }
}

// Returns the violation; empty: the cluster is in the requested state.
std::string Simulation::converge() {
  if (runs_reboots(plan_.seed) && !await_reboot()) return "no convergence: a reboot goes on";
  releases_.note_untried_services();
  const auto is_upgrading = [this] {
    return cluster_.upgrades().is_busy() ||
           cluster_.tables()->cluster()->upgrade.state == UpgradeState::kRunning;
  };
  Instant deadline = cluster_.world().schedule.now() + kConvergenceTimeout;
  // A new leader counts the three crashes of a new service from the beginning.
  const Instant last_crash = cluster_.world().schedule.now() + kMaxRestartBackoff * 3;
  while (cluster_.violation().empty()) {
    cluster_.run(kConvergenceCheckInterval);
    cluster_.readmit();
    follow_advice();
    if (workload_.clean_up() && not_converged(cluster_).empty() && !is_upgrading() &&
        !releases_.is_busy())
      break;
    const Instant now = cluster_.world().schedule.now();
    if (now < last_crash && releases_.awaits_backoff()) deadline = now + kConvergenceTimeout;
    if (now < deadline) continue;
    const std::string missing = not_converged(cluster_);
    return "no convergence: " +
           (missing.empty() ? "an upgrade, a release or the clean-up goes on" : missing);
  }
  return cluster_.violation();
}

// Some of the lost boards come back after the restore, with their old cards or with empty ones.
std::string Simulation::restore_after_disaster() {
  std::vector<Board*> lost;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    Board& board = cluster_.board(i);
    if (board.node()->tables() != nullptr || operator_prng_.chance(1, 4)) lost.push_back(&board);
  }
  for (Board* board : lost) cluster_.power_off(*board);
  const Status restored = restore_backup(cluster_, *backup_, "restored",
                                         cluster_.board(0).description(), kOutageDuration);
  if (!restored.ok()) return "the restore fails: " + restored.error().message;
  cluster_.run(seconds(5));
  for (Board* board : lost) {
    if (operator_prng_.chance(1, 2)) board->wipe();
    cluster_.start(*board);
  }
  const std::string violation = converge();
  return violation.empty() ? violation : "after the restore: " + violation;
}

void Simulation::stop_background_faults() {
  NetworkOptions reliable;
  cluster_.world().network.set_options(reliable);
  cluster_.world().script.by_image.erase("crash");  // services that crashed before run now
}

// A board dies while all others are healthy. The leader must notice within the time limit
// (Invariants::check_liveness).
void Simulation::power_cycle_one() {
  if (!prng_.chance(1, 3)) return;
  Board& board = cluster_.board(prng_.below(cluster_.size()));
  cluster_.power_off(board);
  cluster_.run(kOutageDuration);
  cluster_.start(board);
}

SimulationResult Simulation::result(std::string violation) {
  SimulationResult out;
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
std::string Simulation::check_history() {
  for (size_t i = 0; i < cluster_.size(); ++i) {
    Board& board = cluster_.board(i);
    if (board.node()->tables() == nullptr) continue;
    std::optional<bool> responded;
    workload_.read_all(board, [&responded](bool ok) { responded = ok; });
    cluster_.run_until(seconds(30), [&] { return responded.has_value(); });
    if (!responded.value_or(false))
      return board.name() + " does not respond to a read after healing";
  }
  return workload_.check();
}

// The checker accepts every refusal. So check that managers do not refuse valid commands: now
// they must accept a command based on the present state. An update may end in between and change
// the version, so try three times.
template <class Make>
std::string Simulation::check_writes_accepted(Make make) {
  std::string refusal;
  for (int i = 0; i < 3; ++i) {
    const std::optional<orchestrator::Command> command = make(*cluster_.tables());
    if (!command) return {};
    const auto outcome = cluster_.command(*command);
    if (outcome.ok()) return {};
    refusal = "a write after healing is refused: " + outcome.error().message;
  }
  return refusal;
}

std::string Simulation::check_writes_accepted() {
  using MaybeCommand = std::optional<orchestrator::Command>;
  const state::Tables before = *cluster_.tables();
  std::string refusal = check_writes_accepted([](const state::Tables& tables) -> MaybeCommand {
    return orchestrator::UpdateCluster{tables.cluster()->meta.version, tables.cluster()->spec, {}};
  });
  for (const auto& [id, row] : before.rows<es::Node>()) {
    if (!refusal.empty()) return refusal;
    refusal = check_writes_accepted([id](const state::Tables& tables) -> MaybeCommand {
      const auto node = tables.node(id);
      return node ? MaybeCommand(orchestrator::UpdateNode{id, node->meta.version, node->spec})
                  : MaybeCommand();
    });
  }
  for (const auto& [id, row] : before.rows<Service>()) {
    if (!refusal.empty()) return refusal;
    refusal = check_writes_accepted([id](const state::Tables& tables) -> MaybeCommand {
      const auto service = tables.service(id);
      if (!service) return MaybeCommand();
      ServiceSpec spec = service->spec;
      ++spec.task.own().force_update;
      return orchestrator::UpdateService{id, service->meta.version, std::move(spec), false};
    });
  }
  return refusal;
}

SimulationResult Simulation::run() {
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
  form_cluster();
  cluster_.run(seconds(8));
  if (plan_.load == Load::kChannel) {
    cluster_.world()
        .script.by_image.clear();  // The other drawn stack has images of the same names.
    channel_ = std::make_unique<ChannelWorkload>(cluster_, plan_.seed ^ 0xc4a2);
    return run_unattended(*channel_);
  }
  if (plan_.load == Load::kSuccession) {
    successions_.start();
    return run_unattended(successions_);
  }
  if (runs_releases(plan_)) releases_.start();
  if (plan_.load == Load::kPlacement) placement_.start();
  run_faults();
  if (!cluster_.violation().empty()) return result(cluster_.violation());
  stop_background_faults();
  power_cycle_one();
  if (std::string violation = converge(); !violation.empty()) return result(violation);
  if (plan_.load == Load::kStack) {
    const std::string violation = releases_.finish(5);
    return result(violation.empty() && plan_.seed % 3 == 0 ? check_way_back(cluster_, plan_.seed)
                                                           : violation);
  }
  if (plan_.load == Load::kPlacement) return result(placement_.finish());
  if (load_time_.ns == 0) return result();
  if (std::string violation = images_.finish(); !violation.empty()) return result(violation);
  if (std::string violation = check_history(); !violation.empty()) return result(violation);
  if (runs_releases(plan_)) {
    if (std::string violation = releases_.finish(2); !violation.empty()) return result(violation);
  }
  if (std::string violation = check_writes_accepted(); !violation.empty()) return result(violation);
  return result(backup_ ? restore_after_disaster() : "");
}

}  // namespace

SimulationResult run_simulation(const SimulationPlan& plan) { return Simulation(plan).run(); }

}  // namespace es::sim
