#include "tests/sim/succession_workload.h"

#include <algorithm>

#include "core/model/manager_policy.h"
#include "core/model/task_devices.h"
#include "core/model/task_volumes.h"
#include "tests/sim/convergence.h"

namespace es::sim {

namespace {

constexpr const char* kWiredDevice = "/dev/i2c-1";
constexpr const char* kRackLabel = "rack";
constexpr size_t kMaxSuccessionBoards = 8;
// It covers a failover, the return of a board, and a change of roles after the delay.
constexpr Duration kSuccessionSettleTimeout = minutes(5);
// A board may return between the leader's decision and its commit, which waits for stalled disks.
constexpr Duration kMaxCommitLag = seconds(40);

Duration replace_delay_of(const state::Tables& tables) {
  return manager_policy_of(tables.cluster()->spec.labels).replace_delay;
}

}  // namespace

// A cluster that keeps no number of managers has the default delay, which takes longer to simulate.
Labels SuccessionWorkload::cluster_labels(uint64_t seed) {
  if (seed % 5 == 0) return {};
  return {{kManagersLabel, "3"},
          {kManagerReplaceDelayLabel, std::to_string(10 + seed % 3 * 10) + "s"}};
}

void SuccessionWorkload::add_service(const std::string& name, Labels labels,
                                     std::vector<Mount> mounts) {
  ServiceSpec spec;
  spec.name = name;
  spec.mode.replicated = ReplicatedMode{1};
  TaskSpec& task = spec.task.own();
  task.restart.delay = seconds(1);
  task.container.image = "steady";
  task.container.labels = std::move(labels);
  task.container.mounts = std::move(mounts);
  const auto created = cluster_.command(orchestrator::CreateService{std::move(spec)});
  if (!created.ok()) violation_ = name + " is refused: " + created.error().message;
}

void SuccessionWorkload::start() {
  cluster_.run_until(minutes(1), [this] { return not_converged(cluster_).empty(); });
  for (size_t i = 0; i < cluster_.size(); ++i) {
    Board& board = cluster_.board(i);
    names_.push_back(board.name());
    board.change_devices().plug(kWiredDevice, {});
    // The version of a node changes by itself, too.
    for (bool is_labelled = false; !is_labelled;) {
      const state::Ref<es::Node> node = cluster_.tables()->node(board.id());
      NodeSpec spec = node->spec;
      spec.labels[kRackLabel] = board.name();
      is_labelled =
          cluster_.command(orchestrator::UpdateNode{node->id, node->meta.version, spec}).ok();
    }
  }
  Mount mirrored{MountType::kVolume, "mirrored", "/data"};
  mirrored.volume.labels = {{kMirrorLabel, "10s"}};
  if (prng_.chance(1, 2)) mirrored.volume.labels[kFailoverLabel] = "20s";
  add_service("db", {}, {mirrored});
  add_service("store", {}, {{MountType::kVolume, "plain", "/data"}});
  add_service("meter", {{kDevicesLabel, kWiredDevice}}, {});
  add_service("web", {}, {});
  cluster_.run(seconds(12));
}

Board& SuccessionWorkload::add_spare(const Board& old, NodeRole token) {
  Board& spare = cluster_.add(old.name(), old.description(), token);
  spare.change_devices().plug(kWiredDevice, {});
  if (token == NodeRole::kWorker) worker_spares_.insert(&spare);
  return spare;
}

Board* SuccessionWorkload::holder_of(const std::string& name) {
  const state::Tables* const tables = cluster_.tables();
  for (size_t i = 0; i < cluster_.size() && tables != nullptr; ++i) {
    const state::Ref<es::Node> node = tables->node(cluster_.board(i).id());
    if (node && node->description.hostname == name) return &cluster_.board(i);
  }
  return nullptr;
}

// A leader that was cut off may show old rows, so it counts only if it has the newest that were seen.
void SuccessionWorkload::check_nodes() {
  const Board* const leader = cluster_.leader();
  if (leader == nullptr || !violation_.empty()) return;
  const state::Tables& tables = *leader->node()->tables();
  Version version;
  for (const auto& [id, node] : tables.rows<es::Node>())
    version = std::max(version, node->meta.version);
  if (version < last_version_) return;
  last_version_ = version;
  const Instant now = cluster_.world().schedule.now();
  std::set<std::string> taken;
  for (const auto& [id, node] : tables.rows<es::Node>()) {
    const std::string& name = node->description.hostname;
    if (!taken.insert(name).second) violation_ = "two nodes have the name " + name;
    Instant& last_ready = last_ready_.try_emplace(id, now).first->second;
    if (now - last_ready >= replace_delay_of(tables)) last_overdue_[id] = now;
    if (node->is_succeeded && succeeded_.insert(id).second &&
        (!last_overdue_.contains(id) || now - last_overdue_[id] > kMaxCommitLag))
      violation_ = name + " was succeeded before the delay had passed";
    if (leader->node()->liveness(id) == NodeState::kReady) last_ready = now;
  }
  for (const auto& [id, at] : last_ready_) {
    if (!tables.node(id)) violation_ = "node " + id.to_string() + " was removed";
  }
  for (const std::string& name : names_) {
    const Board* const holder = holder_of(name);
    if (holder == nullptr)
      violation_ = "no node has the name " + name;
    else if (worker_spares_.contains(holder))
      violation_ = "a card with the worker's token has succeeded " + name;
    else if (label_value(tables.node(holder->id())->spec.labels, kRackLabel) != name)
      violation_ = name + " has lost its label";
  }
}

void SuccessionWorkload::step() {
  check_nodes();
  Board& board = cluster_.board(prng_.below(cluster_.size()));
  if (!board.has_power() && prng_.chance(1, 12)) cluster_.start(board);
  if (cluster_.size() + 1 >= kMaxSuccessionBoards || !prng_.chance(1, 40)) return;
  Board* const old = holder_of(names_[prng_.below(names_.size())]);
  if (old == nullptr) return;
  // A technician may also put a spare beside a board that works.
  if (old->has_power() && prng_.chance(7, 8)) cluster_.power_off(*old);
  add_spare(*old, prng_.chance(1, 6) ? NodeRole::kWorker : NodeRole::kManager);
}

std::string SuccessionWorkload::settle() {
  const Instant deadline = cluster_.world().schedule.now() + kSuccessionSettleTimeout;
  while (cluster_.violation().empty() && violation_.empty()) {
    const std::string missing = not_converged(cluster_);
    if (missing.empty()) return {};
    if (cluster_.world().schedule.now() > deadline) return "no convergence: " + missing;
    cluster_.run(seconds(1));
    cluster_.readmit();
    check_nodes();
  }
  return violation_.empty() ? cluster_.violation() : violation_;
}

// The board with the wires dies. Any of its spares may succeed it, and must then run their service.
std::string SuccessionWorkload::replace_for_good() {
  const auto serving_node = [this] {
    const state::Tables& tables = *cluster_.tables();
    for (const auto& task : tables.tasks_of_service(tables.service_by_name("meter")->id)) {
      if (task->desired_state == TaskState::kRunning && is_serving(task->status))
        return task->node_id;
    }
    return NodeId();
  };
  const std::string name = cluster_.tables()->node(serving_node())->description.hostname;
  if (!std::ranges::contains(names_, name)) return "the wired service runs on " + name;
  Board& old = *holder_of(name);
  const Duration timeout = replace_delay_of(*cluster_.tables()) * 2 + minutes(2);
  cluster_.power_off(old);
  add_spare(old, NodeRole::kManager);
  for (Duration time; violation_.empty() && cluster_.violation().empty();
       time = time + seconds(1)) {
    cluster_.run(seconds(1));
    cluster_.readmit();
    check_nodes();
    const Board* const holder = holder_of(name);
    if (holder != nullptr && holder != &old && holder->id() == serving_node()) break;
    if (time > timeout) return "no spare runs the wired service of " + name;
  }
  cluster_.start(old);
  return settle();
}

std::string SuccessionWorkload::finish() {
  const std::string wrong = settle();
  return wrong.empty() ? replace_for_good() : wrong;
}

}  // namespace es::sim
