#include "tests/sim/large_cluster.h"

#include <algorithm>
#include <functional>

#include "tests/sim/cluster.h"

namespace es::sim {

namespace {

constexpr size_t kManagers = 3;
// Per second. Must stay below the leader's queue of joins.
constexpr size_t kJoinsAtOnce = 20;

// Checks only once a second, because `condition` may cost as much as the cluster's work.
bool holds_within(Cluster& cluster, int64_t limit_s, const std::function<bool()>& condition) {
  for (int64_t i = 0; i < limit_s; ++i) {
    if (condition()) return true;
    cluster.run(seconds(1));
  }
  return condition();
}

size_t running(Cluster& cluster) {
  const auto& tasks = cluster.tables()->rows<Task>();
  return static_cast<size_t>(std::count_if(tasks.begin(), tasks.end(), [](const auto& row) {
    return row.second->status.state == TaskState::kRunning;
  }));
}

size_t ready(Cluster& cluster) {
  Board* leader = cluster.leader();
  if (leader == nullptr) return 0;
  const auto& nodes = leader->node()->tables()->rows<es::Node>();
  return static_cast<size_t>(std::count_if(nodes.begin(), nodes.end(), [&](const auto& row) {
    return leader->node()->liveness(row.first) == NodeState::kReady;
  }));
}

}  // namespace

std::string run_large_cluster(size_t nodes) {
  Cluster cluster{ClusterOptions{}};
  NodeDescription description;
  description.platform = {"arm64", "linux", "v8"};
  description.resources.cpu_nano = 4'000'000'000;
  description.resources.memory_bytes = 1'024 << 20;
  for (size_t i = 0; i < nodes; ++i) {
    cluster.add("n" + std::to_string(i), description,
                i < kManagers ? NodeRole::kManager : NodeRole::kWorker);
    if (i < kManagers || i % kJoinsAtOnce == 0) cluster.run(seconds(1));
  }
  if (!holds_within(cluster, 120, [&] { return ready(cluster) == nodes; })) {
    return "only " + std::to_string(ready(cluster)) + " nodes are ready";
  }
  ServiceSpec spec;
  spec.name = "everywhere";
  spec.task.own().container.image = "steady";
  spec.mode.global = GlobalMode{};
  if (const auto result = cluster.command(orchestrator::CreateService{spec}); !result.ok())
    return result.error().message;
  if (!holds_within(cluster, 60, [&] { return running(cluster) == nodes; })) {
    return "only " + std::to_string(running(cluster)) + " tasks run";
  }
  Board& first = *cluster.leader();
  cluster.kill_daemon(first);
  const bool recovered = holds_within(
      cluster, 60, [&] { return cluster.leader() != &first && ready(cluster) == nodes - 1; });
  if (!recovered)
    return "without its first leader only " + std::to_string(ready(cluster)) + " nodes are ready";
  return cluster.violation();
}

}  // namespace es::sim
