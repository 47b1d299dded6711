// A complete set of assignments that arrives in parts, and changes in the meantime.

#include "core/wire/codec.h"
#include "tests/unit/agent/bench.h"

namespace es::agent {

namespace {

struct Parts : Bench {
  bool part(std::vector<Task> put, std::vector<TaskId> removed, bool more) {
    wire::Assignments message = next_message();
    message.complete = true;
    message.more = more;
    message.put = std::move(put);
    message.removed = std::move(removed);
    return agent.assign(kWall, message);
  }
};

Task large(uint64_t number, size_t bytes) {
  Task one = agent::task(number);
  TaskSpec spec;
  spec.container.image = "busybox:latest";
  // A different specification for each task
  spec.container.env = {"X=" + std::to_string(number) + std::string(bytes, 'x')};
  one.spec = spec;
  return one;
}

}  // namespace

TEST_CASE("a task that is removed or stopped while its set arrives never starts") {
  Parts bench;
  REQUIRE(bench.part({task(1), task(2)}, {}, true));
  REQUIRE(bench.part({task(2, TaskState::kShutdown)}, {id_of(1)}, true));
  REQUIRE(bench.part({task(3)}, {}, false));
  CHECK_FALSE(bench.agent.tasks().contains(id_of(1)));
  CHECK(bench.state(2) == TaskState::kShutdown);
  CHECK(bench.state(3) == TaskState::kPreparing);
  CHECK(taken<MountImage>(bench.agent).size() == 1);
}

TEST_CASE("a task that a part of the set removes disappears at once, with its reservation") {
  Parts bench;
  REQUIRE(bench.assign({task(1), task(2)}));
  bench.run(1);
  bench.open(8);
  REQUIRE(bench.part({task(1), task(2)}, {}, true));
  REQUIRE(bench.part({}, {id_of(1)}, true));
  CHECK_FALSE(bench.agent.tasks().contains(id_of(1)));
  CHECK(taken<StopContainer>(bench.agent).size() == 1);
  REQUIRE(bench.part({}, {}, false));
  CHECK(bench.agent.tasks().size() == 1);
}

TEST_CASE("an incomplete set has no effect") {
  Parts bench;
  REQUIRE(bench.assign({task(1)}));
  bench.open(8);
  REQUIRE(bench.part({task(2)}, {}, true));
  bench.agent.session_closed();
  bench.open(9);
  REQUIRE(bench.part({task(1)}, {}, false));
  CHECK(bench.agent.tasks().size() == 1);
  CHECK(bench.agent.tasks().contains(id_of(1)));
}

TEST_CASE(
    "a set that is too large to collect applies part by part, and removes no task before its end") {
  constexpr size_t kBytes = 4u << 20;
  Parts bench;
  REQUIRE(bench.assign({task(100)}));
  bench.open(8);
  for (uint64_t i = 1; i <= 3; ++i) REQUIRE(bench.part({large(i, kBytes)}, {}, true));
  CHECK(bench.agent.tasks().size() == 1);
  for (uint64_t i = 4; i <= 5; ++i) REQUIRE(bench.part({large(i, kBytes)}, {}, true));
  CHECK(bench.agent.tasks().size() > 1);
  CHECK(bench.agent.tasks().contains(id_of(100)));
  REQUIRE(bench.part({}, {id_of(2)}, true));
  REQUIRE(bench.part({task(6)}, {}, false));
  CHECK(bench.agent.tasks().size() == 5);
  CHECK_FALSE(bench.agent.tasks().contains(id_of(2)));
  CHECK_FALSE(bench.agent.tasks().contains(id_of(100)));
}

TEST_CASE("a set with more tasks than a cluster can have is invalid") {
  Parts bench;
  std::vector<Task> tasks(kMaxTasksInSet + 1);
  for (size_t i = 0; i < tasks.size(); ++i) tasks[i].id = id_of(i + 1);
  CHECK_FALSE(bench.part(std::move(tasks), {}, true));
  CHECK(bench.agent.tasks().empty());
}

TEST_CASE("assignments in flight are not missing, but those reported as sent are") {
  Parts bench;
  CHECK(bench.agent.assignments_ack() == wire::AssignmentsAck{kSession, 0});
  REQUIRE(bench.part({task(1)}, {}, true));
  REQUIRE(bench.part({task(2)}, {}, true));
  CHECK(bench.agent.assignments_ack() == wire::AssignmentsAck{kSession, 2});
  CHECK(bench.agent.session_check().assignment_sequence == 2);
  CHECK(bench.agent.is_in_sync({kSession, 0, false}));
  CHECK(bench.agent.is_in_sync({kSession, 2, false}));
  CHECK_FALSE(bench.agent.is_in_sync({kSession, 3, false}));
}

TEST_CASE("no task starts by itself while a set arrives, and all do if it stays incomplete") {
  TaskRecord record;
  record.task = task(1);
  record.status.state = TaskState::kRunning;
  Agent agent(node_with(offer(1 << 30)));
  agent.restore(Instant{0}, kWall, {record}, {});
  agent.session_opened(kSession);
  wire::Assignments part;
  part.session = kSession;
  part.sequence = 1;
  part.complete = true;
  part.more = true;
  REQUIRE(agent.assign(kWall, part));
  const Instant late = Instant{0} + kOfflineDelay * 4;
  agent.tick(late, kWall);
  CHECK(taken<MountImage>(agent).empty());
  agent.session_closed();
  agent.tick(late, kWall);
  CHECK(taken<MountImage>(agent).size() == 1);
}

TEST_CASE(
    "an ended task without its spec keeps its logs until it is forgotten, and its container's "
    "reservation until it has ended") {
  Bench bench(100);
  Task reserving = task(1);
  TaskSpec spec;
  spec.container.image = "busybox:latest";
  spec.resources.reservations.memory_bytes = 60;
  reserving.spec = spec;
  REQUIRE(bench.assign({reserving}));
  bench.run(1);
  REQUIRE(bench.assign({}, {id_of(1)}));  // its container has not ended yet
  Task slim = task(1, TaskState::kShutdown);
  TaskSpec reserved;
  reserved.resources = spec.resources;
  slim.spec = reserved;
  slim.status.state = TaskState::kFailed;
  REQUIRE(bench.assign({slim}));
  Task next = reserving;
  next.id = id_of(2);
  REQUIRE(bench.assign({next}));
  CHECK(bench.state(2) == TaskState::kRejected);
  bench.exit(1, 0);
  CHECK(bench.state(1) == TaskState::kFailed);
  next.id = id_of(3);
  REQUIRE(bench.assign({next}));
  CHECK(bench.state(3) == TaskState::kPreparing);
  bench.agent.take_effects();
  REQUIRE(bench.assign({}, {id_of(1)}));
  const auto saved = taken<SaveTask>(bench.agent);
  REQUIRE(saved.size() == 1);
  CHECK_FALSE(saved[0].record);
}

}  // namespace es::agent
