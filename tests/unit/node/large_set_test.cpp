// Large sets of assignments over a slow link: they arrive once and block nothing else.

#include <algorithm>

#include "tests/unit/node/swarm.h"

namespace es::sim {

namespace {

using orchestrator::CreateService;

constexpr uint64_t kSlowBytesPerSecond = 250'000;  // 2 Mbit/s

// A manager and a worker, with tasks for the worker only.
struct Pair {
  Pair() {
    form(cluster, 1, 1);
    REQUIRE(cluster.run_until(seconds(20), [&] { return session() != 0; }));
    term = manager().node()->replica()->raft().term();
  }
  Board& manager() { return cluster.board(0); }
  Board& worker() { return cluster.board(1); }
  uint64_t session() {
    return worker().node() == nullptr ? 0 : worker().node()->agent().session_check().session;
  }
  void clog(uint64_t bytes_per_second) {
    cluster.world().network.clog(manager().index(), worker().index(), bytes_per_second);
    cluster.world().network.clog(worker().index(), manager().index(), bytes_per_second);
  }
  void create(uint64_t tasks, size_t bytes) {
    ServiceSpec spec = service("large", bytes);
    spec.mode.replicated = ReplicatedMode{tasks};
    spec.task.own().placement.constraints = {"node.role==worker"};
    REQUIRE(cluster.command(CreateService{spec}).ok());
  }
  size_t running() {
    size_t count = 0;
    if (worker().node() == nullptr) return 0;
    for (const auto& [id, local] : worker().node()->agent().tasks())
      count += local.status.state == TaskState::kRunning;
    return count;
  }
  bool all_run(Duration within, size_t tasks) {
    return cluster.run_until(within, [&] { return running() == tasks; });
  }

  Cluster cluster{{.seed = 21, .network = {}, .sync_time = milliseconds(5)}};
  uint64_t term = 0;
};

}  // namespace

TEST_CASE("60 tasks of 50 kB start over 2 Mbit/s without extra delay, in one session") {
  Pair pair;
  const uint64_t session = pair.session();
  pair.clog(kSlowBytesPerSecond);
  pair.create(60, 50'000);
  CHECK(pair.all_run(seconds(25), 60));  // 3 MB take 12 s
  pair.cluster.run(seconds(20));
  CHECK(pair.running() == 60);
  CHECK(pair.session() == session);
  CHECK(pair.manager().node()->replica()->raft().term() == pair.term);
  CHECK(pair.cluster.violation().empty());
}

TEST_CASE("slow: a set that is larger than a connection's queue arrives") {
  Pair pair;
  pair.create(120, 100'000);
  REQUIRE(pair.all_run(seconds(30), 120));
  // When the board comes back, it gets the whole set again.
  pair.cluster.power_off(pair.worker());
  pair.clog(3'000'000);
  pair.cluster.run(seconds(2));
  pair.cluster.start(pair.worker());
  CHECK(pair.cluster.run_until(seconds(10), [&] { return pair.session() != 0; }));
  const uint64_t session = pair.session();
  CHECK(pair.all_run(seconds(30), 120));
  CHECK(pair.session() == session);
}

TEST_CASE(
    "slow: a node reports all ended tasks, even more than it may run, and one that ended without a "
    "session") {
  constexpr uint64_t kJobs = agent::kMaxTasks + 200;
  Pair pair;
  pair.cluster.world().script.by_image["brief"].exits_with = 0;
  ServiceSpec job = service("job");
  job.task.own().container.image = "brief";
  job.mode.replicated.reset();
  job.mode.replicated_job = ReplicatedJobMode{1'000, kJobs};
  job.task.own().placement.constraints = {"node.role==worker"};
  REQUIRE(pair.cluster.command(CreateService{job}).ok());
  const auto count_reported = [&](TaskState state) {
    uint64_t count = 0;
    for (const auto& [id, task] : pair.cluster.tables()->rows<Task>())
      count += task->status.state == state;
    return count;
  };
  REQUIRE(pair.cluster.run_until(seconds(60),
                                 [&] { return count_reported(TaskState::kComplete) == kJobs; }));
  pair.create(40, 0);
  REQUIRE(pair.all_run(seconds(20), 40));
  pair.cluster.kill_daemon(pair.worker());
  for (const TaskId task : pair.worker().runtime().running()) pair.worker().runtime().kill(task, 1);
  pair.cluster.start(pair.worker());
  CHECK(
      pair.cluster.run_until(seconds(4), [&] { return count_reported(TaskState::kFailed) == 40; }));
}

TEST_CASE(
    "while its disk hangs, a node accepts only as many tasks as it can queue records for, and the "
    "others later") {
  Pair pair;
  pair.worker().disk().stall(seconds(8));
  pair.create(100, 200'000);
  size_t most_bytes = 0;
  pair.cluster.run_until(seconds(7), [&] {
    most_bytes = std::max(most_bytes, pair.worker().node()->writes().waiting_bytes());
    return false;
  });
  CHECK(most_bytes > node::kMaxWaitingWriteBytes);
  CHECK(most_bytes < node::kMaxWaitingWriteBytes + (2u << 20));
  CHECK(pair.all_run(seconds(30), 100));
  CHECK(pair.cluster.violation().empty());
}

TEST_CASE("a lost bulk connection loses its messages, but not the order of later ones") {
  Pair pair;
  pair.clog(kSlowBytesPerSecond);
  pair.create(40, 50'000);
  const uint64_t session = pair.session();
  pair.cluster.run(seconds(3));
  REQUIRE(pair.running() < 40);
  pair.cluster.world().network.break_connection(pair.manager().index(), pair.worker().index(),
                                                ports::Channel::kBulk);
  CHECK(pair.all_run(seconds(30), 40));
  CHECK(pair.session() != session);
  CHECK(pair.cluster.violation().empty());
}

}  // namespace es::sim
