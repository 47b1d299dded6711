// What an agent does with its tasks after a reboot or a restart of the daemon.

#include "core/wire/codec.h"
#include "tests/unit/agent/bench.h"

namespace es::agent {

TEST_CASE(
    "after a reboot without a leader the tasks start again, except jobs and tasks that are never "
    "restarted") {
  Agent agent(node_with(offer(1 << 30)));
  Task once = task(2);
  once.spec.own().restart.condition = RestartCondition::kNone;
  // The job may have completed, but the record of this may be lost
  Task job = task(3, TaskState::kComplete);
  job.job_iteration = 0;
  TaskStatus running;
  running.state = TaskState::kRunning;
  agent.restore(Instant{0}, kWall, {{task(1), running}, {once, running}, {job, running}}, {});
  CHECK(agent.take_effects().empty());
  CHECK(agent.tick(Instant{0}, kWall) == Instant{0} + kOfflineDelay);
  agent.tick(Instant{0} + kOfflineDelay, kWall);
  const auto prepared = taken<MountImage>(agent);
  REQUIRE(prepared.size() == 1);
  CHECK(prepared[0].task == id_of(1));
  // The observed state stays "running", because it never goes back.
  CHECK(agent.tasks().at(id_of(1)).status.state == TaskState::kRunning);
}

// Seeds 2008908 and 4032972.
TEST_CASE("a task of an old leader starts after a restore only if the new one assigns it, too") {
  Bench bench;
  REQUIRE(bench.assign({task(1), task(2)}));
  bench.agent.cluster_restored(Instant{0});
  bench.prepare(1);
  bench.prepare(2);
  CHECK(taken<StartContainer>(bench.agent).empty());
  bench.open(kSession + 1);
  REQUIRE(bench.assign({task(2)}));
  const auto started = taken<StartContainer>(bench.agent);
  REQUIRE(started.size() == 1);
  CHECK(started[0].config.task == id_of(2));
}

// Seed 4026748.
TEST_CASE("an end that a task has taken from the log is reported in the next session") {
  Bench bench;
  TaskStatus ready;
  ready.state = TaskState::kReady;
  bench.agent.restore(Instant{0}, kWall, {{task(1, TaskState::kReady), ready}}, {});
  bench.open(kSession);
  Task ended = task(1, TaskState::kShutdown);
  ended.status.state = TaskState::kShutdown;
  REQUIRE(bench.assign({ended}));
  bench.open(kSession + 1);
  const auto report = bench.agent.take_report(Instant{0}, nothing_unsaved);
  REQUIRE(report);
  REQUIRE(report->observations.size() == 1);
  CHECK(report->observations[0].status.state == TaskState::kShutdown);
}

TEST_CASE("each new desired state is saved for a boot without a leader") {
  Bench bench;
  const auto last_record = [&](uint64_t id) {
    std::optional<std::string> record;
    for (SaveTask& save : taken<SaveTask>(bench.agent)) {
      if (save.task == id_of(id)) record = std::move(save.record);
    }
    REQUIRE(record);
    return wire::decode<TaskRecord>(*record).value();
  };
  // Each replacement of a task first waits in state "ready".
  REQUIRE(bench.assign({task(1, TaskState::kReady)}));
  bench.prepare(1);
  REQUIRE(bench.assign({task(1)}));
  CHECK(last_record(1).task.desired_state == TaskState::kRunning);
  bench.run(1);
  REQUIRE(bench.assign({task(1, TaskState::kShutdown)}));
  CHECK(last_record(1).task.desired_state == TaskState::kShutdown);
}

TEST_CASE(
    "the first leader after a reboot learns that tasks which must not run twice have failed") {
  struct Case {
    std::optional<TaskState> recorded;  // on this node's disk; nothing: the record was lost
    TaskState logged;
    bool fails;
  };
  for (const Case one : {Case{TaskState::kRunning, TaskState::kRunning, true},
                         Case{TaskState::kPreparing, TaskState::kRunning, true},
                         Case{TaskState::kRunning, TaskState::kAssigned, true},
                         Case{std::nullopt, TaskState::kRunning, true},
                         Case{TaskState::kPreparing, TaskState::kStarting, false},
                         Case{std::nullopt, TaskState::kAssigned, false}}) {
    CAPTURE(static_cast<int>(one.logged));
    Agent agent(node_with(offer(1 << 30)));
    TaskRecord record{task(1), {}};
    record.task.spec.own().restart.condition = RestartCondition::kNone;
    record.status.state = one.recorded.value_or(TaskState::kNew);
    agent.restore(Instant{0}, kWall, one.recorded ? std::vector{record} : std::vector<TaskRecord>(),
                  {});
    agent.session_opened(kSession);
    CHECK_FALSE(agent.take_report(Instant{0}, nothing_unsaved));
    wire::Assignments all;
    all.session = kSession;
    all.sequence = 1;
    all.complete = true;
    all.put = {record.task};
    all.put[0].status.state = one.logged;
    REQUIRE(agent.assign(kWall, all));
    CHECK(taken<MountImage>(agent).size() == (one.fails ? 0 : 1));
    CHECK((agent.tasks().at(id_of(1)).status.state == TaskState::kFailed) == one.fails);
    if (!one.fails) continue;
    const auto report = agent.take_report(Instant{0}, nothing_unsaved);
    REQUIRE(report);
    CHECK(report->observations.at(0).status.err == "task: ended when the node restarted");
    // Nothing starts the task again.
    agent.tick(Instant{0} + minutes(1), kWall);
    CHECK(taken<MountImage>(agent).empty());
  }
}

TEST_CASE("other tasks start again after a reboot, and do not serve until then") {
  Bench bench;
  Task logged = task(1);
  logged.status.state = TaskState::kRunning;
  REQUIRE(bench.assign({logged}));
  CHECK(taken<MountImage>(bench.agent).size() == 1);
  const TaskStatus& status = bench.agent.tasks().at(id_of(1)).status;
  CHECK(is_interrupted(status));
  bench.prepare(1);
  CHECK_FALSE(is_serving(status));
  bench.agent.container_event(kWall, id_of(1), ports::ContainerStarted{42});
  CHECK(is_serving(status));
  CHECK(status.restarts == Restarts());
}

TEST_CASE("without a leader, no task starts beside a container that may be its successor") {
  // The disk has missed the writes of an update, and then the daemon has restarted.
  Agent agent(node_with(offer(1 << 30)));
  TaskStatus running;
  running.state = TaskState::kRunning;
  ports::ContainerExited terminated;
  terminated.exit_code = 143;
  agent.restore(Instant{0}, kWall, {{task(1), running}, {task(2), running}, {task(3), running}},
                {{id_of(1), terminated},
                 {id_of(3), ports::ContainerStarted{8}},
                 {id_of(4), ports::ContainerStarted{9}}});
  Instant now{0};
  const auto restarted = [&] {
    for (int i = 0; i < 2; ++i) agent.tick(now = now + minutes(1), kWall);
    std::vector<TaskId> ids;
    for (const MountImage& one : taken<MountImage>(agent)) ids.push_back(one.task);
    return ids;
  };
  CHECK(restarted().empty());
  // Nothing has replaced a task that this daemon has found running.
  agent.container_event(kWall, id_of(3), terminated);
  CHECK(restarted() == std::vector{id_of(3)});
  agent.container_event(kWall, id_of(4), terminated);
  CHECK(restarted() == std::vector{id_of(1), id_of(2)});
}

TEST_CASE("a task whose restart began without a leader does not serve until it runs") {
  Bench bench;
  bench.replace_agent(node_with(offer(1 << 30)));
  TaskStatus saved;
  saved.state = TaskState::kPreparing;  // the start of a container is not saved
  bench.agent.restore(Instant{0}, kWall, {{task(1), saved}}, {});
  bench.agent.tick(Instant{0} + kOfflineDelay, kWall);
  REQUIRE(taken<MountImage>(bench.agent).size() == 1);
  const TaskStatus& status = bench.agent.tasks().at(id_of(1)).status;
  Task logged = task(1);
  logged.status.state = TaskState::kRunning;
  bench.open(kSession);

  SUBCASE("it has to wait for a dependency") {
    logged.waits_for = TaskWait::of({"db"});
    REQUIRE(bench.assign({logged}));
    CHECK(taken<MountImage>(bench.agent).empty());
    bench.prepare(1);
    CHECK(status.message == "waiting for service db to start");
    CHECK(status.wait == std::exchange(logged.waits_for, {}));
  }
  SUBCASE("its container is starting") {
    bench.prepare(1);
    REQUIRE(bench.assign({logged}));
  }
  CHECK(is_interrupted(status));
  REQUIRE(bench.assign({logged}));
  CHECK(taken<StartContainer>(bench.agent).size() == 1);
  bench.agent.container_event(kWall, id_of(1), ports::ContainerStarted{42});
  CHECK(is_serving(status));
}

TEST_CASE(
    "a container without a record keeps its task's reservation until it has ended, if the leader "
    "assigns the task") {
  Agent agent(node_with(offer(100 << 20)));
  agent.restore(Instant{0}, kWall, {}, {{id_of(1), ports::ContainerStarted{9}}});
  agent.session_opened(kSession);
  Task lost = task(1);
  lost.status.state = TaskState::kRunning;
  lost.spec.own().resources.reservations.memory_bytes = 60 << 20;
  Task next = task(2);
  next.spec.own().resources.reservations.memory_bytes = 60 << 20;
  wire::Assignments all;
  all.session = kSession;
  all.sequence = 1;
  all.complete = true;
  all.put = {lost};
  REQUIRE(agent.assign(kWall, all));
  CHECK(taken<StopContainer>(agent).empty());
  CHECK(is_serving(agent.tasks().at(id_of(1)).status));
  all.sequence = 2;
  all.complete = false;
  all.put = {next};
  REQUIRE(agent.assign(kWall, all));
  CHECK(agent.tasks().at(id_of(2)).status.state == TaskState::kRejected);
  ports::ContainerExited exited;
  exited.exit_code = 143;
  agent.container_event(kWall, id_of(1), exited);
  CHECK(agent.tasks().at(id_of(1)).status.state == TaskState::kFailed);
  all.sequence = 3;
  all.put = {next};
  all.put[0].id = id_of(3);
  REQUIRE(agent.assign(kWall, all));
  CHECK(agent.tasks().at(id_of(3)).status.state == TaskState::kPreparing);
}

TEST_CASE("a job whose node lost its record and stopped it has failed, and is not complete") {
  Agent agent(node_with(offer(1 << 30)));
  agent.restore(Instant{0}, kWall, {}, {{id_of(1), ports::ContainerStarted{42}}});
  agent.session_opened(kSession);
  wire::Assignments set;
  set.session = kSession;
  set.sequence = 1;
  set.complete = true;
  REQUIRE(agent.assign(kWall, set));
  REQUIRE(taken<StopContainer>(agent).size() == 1);
  set.sequence = 2;
  set.complete = false;
  set.put = {task(1, TaskState::kComplete)};
  REQUIRE(agent.assign(kWall, set));
  agent.container_event(kWall, id_of(1), ports::ContainerExited{});  // SIGTERM, and exit code 0
  CHECK(agent.tasks().at(id_of(1)).status.state == TaskState::kFailed);
}

TEST_CASE("a container that is still starting does not count as running") {
  Agent agent(node_with(offer(1 << 30)));
  TaskRecord record;
  record.task = task(1);
  record.status.state = TaskState::kStarting;
  agent.restore(Instant{0}, kWall, {record}, {{id_of(1), ports::ContainerStarted{}}});
  CHECK(agent.tasks().at(id_of(1)).status.state == TaskState::kStarting);
  agent.tick(Instant{0} + minutes(1), kWall);
  CHECK(agent.take_effects().empty());
  agent.container_event(kWall, id_of(1), ports::ContainerStarted{42});
  CHECK(agent.tasks().at(id_of(1)).status.state == TaskState::kRunning);
  CHECK(agent.tasks().at(id_of(1)).status.container.pid == 42);
}

TEST_CASE(
    "a container that starts after its task was reported as failed is stopped, and keeps its "
    "reservation until then") {
  Agent agent(node_with(offer(100 << 20)));
  TaskRecord record;
  record.task = task(1);
  record.task.spec.own().resources.reservations.memory_bytes = 60 << 20;
  record.status.state = TaskState::kFailed;
  record.task.status.state = TaskState::kRunning;
  agent.restore(Instant{0}, kWall, {record}, {});
  agent.container_event(kWall, id_of(1), ports::ContainerStarted{9});
  CHECK(taken<StopContainer>(agent).size() == 1);
  CHECK(agent.tasks().at(id_of(1)).status.state == TaskState::kFailed);
  CHECK(agent.tasks().at(id_of(1)).container == ContainerPhase::kStopping);
  agent.session_opened(kSession);
  wire::Assignments all;
  all.session = kSession;
  all.sequence = 1;
  all.complete = true;
  all.put = {record.task, task(2)};
  all.put[1].spec.own().resources.reservations.memory_bytes = 60 << 20;
  REQUIRE(agent.assign(kWall, all));
  CHECK(agent.tasks().at(id_of(2)).status.state == TaskState::kRejected);
  ports::ContainerExited exited;
  exited.exit_code = 143;
  agent.container_event(kWall, id_of(1), exited);
  CHECK(agent.tasks().at(id_of(1)).status.state == TaskState::kFailed);
  all.sequence = 2;
  all.complete = false;
  all.put = {all.put[1]};
  all.put[0].id = id_of(3);
  REQUIRE(agent.assign(kWall, all));
  CHECK(agent.tasks().at(id_of(3)).status.state == TaskState::kPreparing);
}

TEST_CASE("a start that fails after its task was reported as ended does not change the report") {
  Agent agent(node_with(offer(100 << 20)));
  TaskRecord record{task(1), {}};
  record.status.state = TaskState::kComplete;
  agent.restore(Instant{0}, kWall, {record}, {});
  agent.container_event(kWall, id_of(1), ports::ContainerStartFailed{"no such file"});
  CHECK(agent.tasks().at(id_of(1)).status == record.status);
  CHECK(agent.tasks().at(id_of(1)).container == ContainerPhase::kExited);
}

TEST_CASE(
    "the next daemon stops a container whose task has ended, and keeps its reservation until "
    "then") {
  Agent agent(node_with(offer(100 << 20)));
  TaskRecord record{task(1), {}};
  record.task.spec.own().resources.reservations.memory_bytes = 60 << 20;
  record.status.state = TaskState::kFailed;
  record.status.err = "task: ended when the node restarted";
  agent.restore(Instant{0}, kWall, {record}, {{id_of(1), ports::ContainerStarted{9}}});
  CHECK(taken<StopContainer>(agent).size() == 1);
  Task next = task(2);
  next.spec.own().resources.reservations.memory_bytes = 60 << 20;
  agent.session_opened(kSession);
  wire::Assignments all;
  all.session = kSession;
  all.sequence = 1;
  all.complete = true;
  all.put = {record.task, next};
  REQUIRE(agent.assign(kWall, all));
  CHECK(agent.tasks().at(id_of(2)).status.state == TaskState::kRejected);
  ports::ContainerExited exited;
  exited.exit_code = 143;
  agent.container_event(kWall, id_of(1), exited);
  CHECK(agent.tasks().at(id_of(1)).status.err == record.status.err);
  CHECK(agent.tasks().at(id_of(1)).container == ContainerPhase::kExited);
}

TEST_CASE("a new daemon adopts running containers, and removes those without a record") {
  Agent agent(node_with(offer(1 << 30)));
  TaskStatus running;
  running.state = TaskState::kRunning;
  running.message = "started";
  running.timestamp = WallTime{5};
  ports::ContainerExited exited;
  exited.exit_code = 3;
  agent.restore(Instant{0}, kWall, {{task(1), running}, {task(2), running}},
                {{id_of(1), ports::ContainerStarted{9}},
                 {id_of(2), exited},
                 {id_of(3), ports::ContainerStarted{9}}});
  CHECK(agent.tasks().at(id_of(1)).status.state == TaskState::kRunning);
  CHECK(agent.tasks().at(id_of(1)).status.timestamp == WallTime{5});
  CHECK(agent.tasks().at(id_of(2)).status.state == TaskState::kFailed);
  CHECK(agent.tasks().at(id_of(2)).status.err == "task: non-zero exit (3)");
  // The node may have lost its store, so only a leader can tell.
  CHECK(taken<StopContainer>(agent).empty());
  agent.session_opened(kSession);
  REQUIRE(agent.assign(kWall, {kSession, 1, true, false, {task(1), task(2)}, {}}));
  const auto stops = taken<StopContainer>(agent);
  REQUIRE(stops.size() == 1);
  CHECK(stops[0].task == id_of(3));
}

TEST_CASE(
    "a container that an earlier daemon started is kept if it appears while the task is prepared "
    "again") {
  Bench bench;
  REQUIRE(bench.assign({task(1)}));
  bench.agent.take_effects();
  bench.agent.container_event(kWall, id_of(1), ports::ContainerStarted{42});
  CHECK(bench.state(1) == TaskState::kRunning);
  bench.prepare(1);
  CHECK(bench.agent.take_effects().empty());
  CHECK(bench.state(1) == TaskState::kRunning);
  // When it ends, it is over, and its container is removed.
  bench.exit(1, 1);
  CHECK(bench.state(1) == TaskState::kFailed);
  bench.prepare(1);
  CHECK(taken<UnmountImage>(bench.agent).size() == 1);
}

TEST_CASE(
    "a task that has ended in the log does not run again if the node lost the record of its end") {
  struct Case {
    TaskState logged;
    bool container_lives;  // the leader gave the node up while it was away
  };
  for (const Case one : {Case{TaskState::kComplete, false}, Case{TaskState::kFailed, false},
                         Case{TaskState::kOrphaned, true}}) {
    CAPTURE(static_cast<int>(one.logged));
    Agent agent(node_with(offer(1 << 30)));
    TaskRecord record{task(1, TaskState::kComplete), {}};
    record.status.state = TaskState::kPreparing;
    std::vector<ports::AdoptedContainer> found;
    if (one.container_lives) found.push_back({id_of(1), ports::ContainerStarted{9}});
    agent.restore(Instant{0}, kWall, {record}, found);
    agent.session_opened(kSession);
    wire::Assignments all;
    all.session = kSession;
    all.sequence = 1;
    all.complete = true;
    all.put = {task(1, TaskState::kComplete)};
    all.put[0].status.state = one.logged;
    all.put[0].status.message = "as logged";
    REQUIRE(agent.assign(kWall, all));
    agent.tick(Instant{0} + minutes(1), kWall);
    const auto effects = agent.take_effects();
    const auto count = [&]<class E>() {
      size_t sum = 0;
      for (const Effect& effect : effects) sum += std::holds_alternative<E>(effect);
      return sum;
    };
    CHECK(count.operator()<MountImage>() == 0);
    CHECK(count.operator()<StopContainer>() == (one.container_lives ? 1 : 0));
    if (one.container_lives) {
      agent.container_event(kWall, id_of(1), ports::ContainerExited{});
    }
    CHECK(agent.tasks().at(id_of(1)).status == all.put[0].status);
  }
}

TEST_CASE("a state from before this boot is not reported as an observation") {
  TaskStatus running;
  running.state = TaskState::kRunning;
  running.message = "started";
  Agent agent(node_with(offer(1 << 30)));
  agent.restore(Instant{0}, kWall, {{task(1), running}, {task(2), running}},
                {{id_of(2), ports::ContainerStarted{9}}});
  // There is no leader, so the first task starts again
  agent.tick(Instant{0} + kOfflineDelay, kWall);
  agent.session_opened(kSession);
  wire::Assignments all;
  all.session = kSession;
  all.sequence = 1;
  all.complete = true;
  all.put = {task(1), task(2)};
  REQUIRE(agent.assign(kWall, all));
  const auto adopted = agent.take_report(Instant{0}, nothing_unsaved);
  REQUIRE(adopted);
  REQUIRE(adopted->observations.size() == 2);
  CHECK(is_interrupted(adopted->observations[0].status));
  CHECK(is_serving(adopted->observations[1].status));
  agent.prepared(kWall, id_of(1), Prepared{"/rootfs", {}});
  CHECK_FALSE(agent.take_report(Instant{1}, nothing_unsaved));
  agent.container_event(kWall, id_of(1), ports::ContainerStarted{42});
  const auto seen = agent.take_report(Instant{2}, nothing_unsaved);
  REQUIRE(seen);
  REQUIRE(seen->observations.size() == 1);
  CHECK(seen->observations[0].task == id_of(1));
}

}  // namespace es::agent
