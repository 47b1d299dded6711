// The agent's limits, at their exact boundaries.

#include "core/base/prng.h"
#include "tests/unit/agent/bench.h"

namespace es::agent {

namespace {

Resources offer(int64_t memory_bytes, int64_t cpu_nano) {
  Resources resources;
  resources.memory_bytes = memory_bytes;
  resources.cpu_nano = cpu_nano;
  return resources;
}

Task task(Prng& prng, Resources reservations) {
  Task one;
  one.id = TaskId::draw(prng);
  one.spec.own().container.image = "busybox:latest";
  one.spec.own().container.args = {"sleep", "1"};
  one.spec.own().resources.reservations = std::move(reservations);
  one.status.state = TaskState::kAssigned;
  one.desired_state = TaskState::kRunning;
  return one;
}

wire::Assignments complete_set(std::vector<Task> tasks) {
  wire::Assignments message;
  message.session = kSession;
  message.sequence = 1;
  message.complete = true;
  message.put = std::move(tasks);
  return message;
}

}  // namespace

TEST_CASE("admission: the last byte and the last nano-CPU that a node offers, and not one more") {
  const struct {
    Resources second;
    TaskState state;
  } cases[] = {
      {offer(40, 0), TaskState::kPreparing},  {offer(41, 0), TaskState::kRejected},
      {offer(0, 500), TaskState::kPreparing}, {offer(0, 501), TaskState::kRejected},
      {offer(0, 0), TaskState::kPreparing},
  };
  for (const auto& one : cases) {
    Prng prng(1);
    Agent agent(node_with(offer(100, 1'000)));
    agent.session_opened(kSession);
    const Task first = task(prng, offer(60, 500));
    const Task second = task(prng, one.second);
    REQUIRE(agent.assign(kWall, complete_set({first, second})));
    CHECK(agent.tasks().at(first.id).status.state == TaskState::kPreparing);
    CHECK(agent.tasks().at(second.id).status.state == one.state);
  }
}

TEST_CASE("admission: the last device that a node offers, and not one more") {
  Prng prng(1);
  Resources offered = offer(100, 1'000);
  offered.generic["gpu"] = 2;
  Agent agent(node_with(offered));
  agent.session_opened(kSession);
  Resources one_gpu;
  one_gpu.generic["gpu"] = 1;
  const std::vector<Task> tasks{task(prng, one_gpu), task(prng, one_gpu), task(prng, one_gpu),
                                task(prng, {})};
  REQUIRE(agent.assign(kWall, complete_set(tasks)));
  size_t rejected = 0;
  for (const auto& [id, local] : agent.tasks())
    rejected += local.status.state == TaskState::kRejected;
  CHECK(rejected == 1);
  CHECK(agent.tasks().at(tasks[3].id).status.state == TaskState::kPreparing);
}

TEST_CASE("ended tasks do not count for a node's maximum") {
  Prng prng(1);
  Agent agent(node_with(offer(100, 1'000)));
  agent.session_opened(kSession);
  std::vector<Task> tasks;
  for (size_t i = 0; i < kMaxTasks; ++i) tasks.push_back(task(prng, {}));
  REQUIRE(agent.assign(kWall, complete_set(tasks)));
  auto add_one = [&, sequence = uint64_t{1}]() mutable {
    wire::Assignments more;
    more.session = kSession;
    more.sequence = ++sequence;
    more.put = {task(prng, {})};
    REQUIRE(agent.assign(kWall, more));
    return agent.tasks().at(more.put[0].id).status.state;
  };
  CHECK(add_one() == TaskState::kRejected);
  agent.prepared(kWall, tasks[0].id, Error{Errc::kNotFound, "no such image"});
  CHECK(add_one() == TaskState::kPreparing);
}

TEST_CASE("a report contains everything that was not acknowledged yet") {
  Prng prng(1);
  Agent agent(node_with(offer(1 << 30, 1'000)));
  agent.session_opened(kSession);
  std::vector<Task> tasks;
  for (int i = 0; i < 3; ++i) tasks.push_back(task(prng, {}));
  REQUIRE(agent.assign(kWall, complete_set(tasks)));
  for (const Task& one : tasks) agent.prepared(kWall, one.id, Prepared{"/rootfs", {}});
  for (const Task& one : tasks) agent.container_event(kWall, one.id, ports::ContainerStarted{42});
  const auto report = agent.take_report(Instant{1}, nothing_unsaved);
  REQUIRE(report);
  CHECK(report->observations.size() == 3);
  for (const wire::TaskObservation& seen : report->observations) {
    CHECK(seen.status.state == TaskState::kRunning);
  }
  // A new leader has seen none of these reports.
  agent.session_closed();
  agent.session_opened(kSession + 1);
  const auto again = agent.take_report(Instant{2}, nothing_unsaved);
  REQUIRE(again);
  CHECK(again->observations.size() == 3);
}

TEST_CASE("tasks that do not fit into a report are in the next one, each exactly once") {
  Prng prng(1);
  Agent agent(node_with(offer(1 << 30, 1'000)));
  agent.session_opened(kSession);
  std::vector<Task> tasks;
  for (size_t i = 0; i < kMaxObservations + 1; ++i) {
    tasks.push_back(task(prng, {}));
    tasks.back().status.state = TaskState::kComplete;
  }
  REQUIRE(agent.assign(kWall, complete_set(tasks)));
  const auto first = agent.take_report(Instant{1}, nothing_unsaved);
  const auto second = agent.take_report(Instant{1}, nothing_unsaved);
  REQUIRE((first && second));
  CHECK(first->observations.size() == kMaxObservations);
  REQUIRE(second->observations.size() == 1);
  CHECK(second->sequence == first->sequence + 1);
  CHECK(second->observations[0].task > first->observations.back().task);
  CHECK_FALSE(agent.take_report(Instant{1}, nothing_unsaved));
}

}  // namespace es::agent
