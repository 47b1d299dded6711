// Whose word a node takes that its cluster was restored.

#include <doctest.h>

#include "core/node/restore/restored_cluster.h"
#include "tests/unit/node/lone_manager.h"
#include "tests/unit/node/lone_worker.h"

namespace es::node {
namespace {

constexpr NodeId kRestoredManager{{7, 7}};

PeerMessage restore_notice(ClusterId cluster, NodeRole role, WallTime restored_at) {
  const SocketAddress address{"10.0.0.7", 2377};
  return {{cluster, kRestoredManager, role},
          address,
          {wire::ClusterRestored{restored_at, {{kRestoredManager, 1'002, address}}}, 1}};
}

TEST_CASE("a manager gives way only to a manager of a later restore") {
  const struct {
    NodeRole sender;
    WallTime restored_at;
    NodeRole result;
  } cases[] = {{NodeRole::kManager, WallTime{5}, NodeRole::kWorker},
               {NodeRole::kManager, WallTime{}, NodeRole::kManager},
               {NodeRole::kWorker, WallTime{5}, NodeRole::kManager}};
  for (const auto& one : cases) {
    LoneManager manager;
    manager.run(seconds(3));
    REQUIRE(manager.node->leads());
    manager.step(restore_notice(manager.node->membership().cluster, one.sender, one.restored_at));
    manager.complete_writes();
    CHECK((manager.node->membership().role == one.result));
    CHECK((manager.node->tables() == nullptr) == (one.result == NodeRole::kWorker));
  }
}

TEST_CASE("a worker follows a restored manager only when its own are silent") {
  Worker worker;
  const auto notice = restore_notice(worker.membership.cluster, NodeRole::kManager, WallTime{5});
  worker.open(uint64_t{900} << 32);
  worker.step(notice);
  CHECK((worker.node->managers().front().node == worker.manager.node));

  worker.registers_within(kIsolationTimeout + seconds(1));
  worker.step(notice);
  CHECK((worker.node->managers().front().node == kRestoredManager));
  CHECK((worker.node->membership().former_managers == std::vector{worker.manager.node}));
}

TEST_CASE("a restore is later than everything in its backup, whatever the clock says") {
  Cluster cluster;
  cluster.time_floor = WallTime{} + hours(10);
  cluster.restored_at = WallTime{} + hours(11);
  CHECK((restore_time(cluster, WallTime{}, 1) > cluster.restored_at));
  CHECK((restore_time(cluster, WallTime{}, 1) != restore_time(cluster, WallTime{}, 2)));
  CHECK((restore_time(cluster, WallTime{} + hours(12), 1) == WallTime{} + hours(12)));
}

}  // namespace
}  // namespace es::node
