// The agent alone: the life of a task from its assignment to its end.

#include <set>

#include "core/agent/container.h"
#include "core/wire/codec.h"
#include "tests/unit/agent/bench.h"

namespace es::agent {

TEST_CASE("a task goes from assigned to running, one effect after the other") {
  Bench bench;
  REQUIRE(bench.assign({task(1)}));
  CHECK(bench.state(1) == TaskState::kPreparing);
  REQUIRE(taken<MountImage>(bench.agent).size() == 1);
  bench.prepare(1);
  CHECK(bench.state(1) == TaskState::kStarting);
  const auto starts = taken<StartContainer>(bench.agent);
  REQUIRE(starts.size() == 1);
  CHECK(starts[0].config.args == std::vector<std::string>{"sleep", "1"});
  bench.agent.container_event(kWall, id_of(1), ports::ContainerStarted{42});
  CHECK(bench.state(1) == TaskState::kRunning);
  CHECK(bench.agent.tasks().at(id_of(1)).status.container.pid == 42);
}

TEST_CASE("tasks of one service share one copy of its specification, even after a restart") {
  Bench bench;
  const auto of_service = [](uint64_t number, const std::string& image) {
    Task one = task(number);
    one.service_id = ServiceId{{7, 7}};
    one.spec.own().container.image = image;
    return one;
  };
  const auto count_specs = [&bench] {
    std::set<const TaskSpec*> specs;
    for (const auto& [id, local] : bench.agent.tasks()) specs.insert(&*local.task.spec);
    return specs.size();
  };
  for (uint64_t number = 1; number <= 5; ++number)
    REQUIRE(bench.assign({of_service(number, "v1")}));
  CHECK(count_specs() == 1);
  REQUIRE(bench.assign({of_service(6, "v2")}));
  CHECK(count_specs() == 2);
  std::vector<TaskRecord> records;
  for (const auto& [id, local] : bench.agent.tasks()) {
    records.push_back(
        wire::decode<TaskRecord>(wire::encode(TaskRecord{local.task, local.status})).value());
  }
  bench.replace_agent(NodeDescription{});
  bench.agent.restore(Instant{}, kWall, records, {});
  records.clear();
  CHECK(bench.agent.tasks().size() == 6);
  CHECK(count_specs() <= 3);  // tasks are sorted by id: v2 may separate the tasks with v1
}

TEST_CASE("a task that should only be ready waits there until it may run") {
  Bench bench;
  REQUIRE(bench.assign({task(1, TaskState::kReady)}));
  bench.prepare(1);
  CHECK(bench.state(1) == TaskState::kReady);
  CHECK(taken<StartContainer>(bench.agent).empty());
  REQUIRE(bench.assign({task(1)}));
  CHECK(bench.state(1) == TaskState::kStarting);
}

TEST_CASE("how a container ended decides the last state") {
  struct Case {
    const char* name;
    int64_t code;
    bool oom;
    bool asked_to_stop;
    TaskState expected;
    const char* error;
  };
  const Case cases[] = {
      {"exit code 0", 0, false, false, TaskState::kComplete, ""},
      {"non-zero exit code", 3, false, false, TaskState::kFailed, "task: non-zero exit (3)"},
      {"out of memory", 137, true, false, TaskState::kFailed,
       "task: out of memory (limit 1048576 bytes): non-zero exit (137)"},
      {"a child was out of memory, the task went on and exited with 0", 0, true, false,
       TaskState::kComplete, ""},
      {"stopped", 143, false, true, TaskState::kShutdown, ""},
  };
  for (const Case& one : cases) {
    CAPTURE(one.name);
    Bench bench;
    Task limited = task(1);
    limited.spec.own().resources.limits.memory_bytes = 1 << 20;
    REQUIRE(bench.assign({limited}));
    bench.run(1);
    if (one.asked_to_stop) {
      REQUIRE(bench.assign({task(1, TaskState::kShutdown)}));
      REQUIRE(taken<StopContainer>(bench.agent).size() == 1);
    }
    bench.exit(1, one.code, one.oom);
    CHECK(bench.state(1) == one.expected);
    CHECK(bench.agent.tasks().at(id_of(1)).status.err == one.error);
  }
}

// The kernel's counters are those of memory.events (Linux 6.12, admin-guide/cgroup-v2.rst).
TEST_CASE("the reason tells whether the board or the task's limit lacked memory") {
  enum class End { kEvictedForMemory, kEvictedForDisk, kKilledWithinLimit, kKilled };
  struct Case {
    const char* name;
    End end;
    int64_t limit_bytes;
    TaskReason expected;
  };
  const Case cases[] = {
      {"evicted for memory", End::kEvictedForMemory, 1 << 20, TaskReason::kNodeMemory},
      {"evicted for disk space", End::kEvictedForDisk, 0, TaskReason::kNodePressure},
      {"killed below its limit", End::kKilledWithinLimit, 1 << 20, TaskReason::kNodeMemory},
      {"killed without a limit, also in cgroup v1", End::kKilled, 0, TaskReason::kNodeMemory},
      {"killed at its limit", End::kKilled, 1 << 20, TaskReason::kNone},
  };
  for (const Case& one : cases) {
    CAPTURE(one.name);
    Bench bench;
    Task limited = task(1);
    limited.spec.own().resources.limits.memory_bytes = one.limit_bytes;
    REQUIRE(bench.assign({limited}));
    bench.run(1);
    const bool is_evicted = one.end == End::kEvictedForMemory || one.end == End::kEvictedForDisk;
    if (is_evicted) bench.agent.evict(id_of(1), "a reason", one.end == End::kEvictedForMemory);
    ports::ContainerExited exited;
    exited.exit_code = 137;
    exited.oom_killed = !is_evicted;
    exited.stayed_within_limit = one.end != End::kKilled;
    bench.agent.container_event(kWall, id_of(1), exited);
    CHECK(bench.state(1) == TaskState::kFailed);
    CHECK(bench.agent.tasks().at(id_of(1)).status.reason == one.expected);
  }
}

TEST_CASE("admission never overcommits, and ended tasks free their reservations") {
  Bench bench(100 << 20);
  const auto reserving = [](uint64_t number) {
    Task one = task(number);
    one.spec.own().resources.reservations.memory_bytes = 60 << 20;
    return one;
  };
  REQUIRE(bench.assign({reserving(1)}));
  REQUIRE(bench.assign({reserving(2)}));
  CHECK(bench.state(2) == TaskState::kRejected);
  CHECK(bench.agent.tasks().at(id_of(2)).status.err.find("125829120 bytes of the 104857600") !=
        std::string::npos);
  const auto logged = taken<LogRecord>(bench.agent);
  REQUIRE(logged.size() == 1);
  CHECK(logged[0].message.view() == "task rejected by this node");
  CHECK(logged[0].fields.back().value == bench.agent.tasks().at(id_of(2)).status.err);
  bench.run(1);
  bench.exit(1, 0);
  REQUIRE(bench.assign({reserving(3)}));
  CHECK(bench.state(3) == TaskState::kPreparing);
}

TEST_CASE("a task that is stopped before it starts never runs") {
  Bench bench;
  REQUIRE(bench.assign({task(1), task(2)}));
  REQUIRE(bench.assign({task(1, TaskState::kShutdown)}));  // its image is still being unpacked
  bench.prepare(1);
  CHECK(bench.state(1) == TaskState::kShutdown);
  bench.prepare(2);  // its container starts now
  bench.agent.take_effects();
  REQUIRE(bench.assign({task(2, TaskState::kShutdown)}));
  CHECK(taken<StopContainer>(bench.agent).size() == 1);
  // The start and the stop happen at the same time
  bench.agent.container_event(kWall, id_of(2), ports::ContainerStarted{1});
  bench.exit(2, 143);
  CHECK(bench.state(2) == TaskState::kShutdown);
}

TEST_CASE("a task that is missing from a complete set is removed with everything that it owns") {
  Bench bench;
  REQUIRE(bench.assign({task(1), task(2)}));
  bench.run(1);
  bench.prepare(2);
  bench.agent.take_effects();
  bench.open(8);
  REQUIRE(bench.assign({}));
  CHECK(bench.agent.tasks().empty());
  CHECK(taken<StopContainer>(bench.agent).size() == 2);
  bench.exit(1, 143);
  CHECK(taken<RemoveContainer>(bench.agent).size() == 1);
  bench.exit(2, 143);
  CHECK(taken<UnmountImage>(bench.agent).size() == 1);
}

TEST_CASE("a set in several parts replaces the old one only after its last part") {
  Bench bench;
  REQUIRE(bench.assign({task(1), task(2)}));
  bench.open(8);
  wire::Assignments part;
  part.session = 8;
  part.sequence = 1;
  part.complete = true;
  part.more = true;
  part.put = {task(2)};
  REQUIRE(bench.agent.assign(kWall, part));
  CHECK(bench.agent.tasks().size() == 2);
  part.sequence = 2;
  part.more = false;
  part.put = {task(3)};
  REQUIRE(bench.agent.assign(kWall, part));
  CHECK(bench.agent.tasks().contains(id_of(2)));
  CHECK(bench.agent.tasks().contains(id_of(3)));
  CHECK_FALSE(bench.agent.tasks().contains(id_of(1)));
}

TEST_CASE("the agent notices a gap in the assignments and ignores old sessions") {
  Bench bench;
  REQUIRE(bench.assign({task(1)}));
  ++bench.sequence;  // one message is lost
  CHECK_FALSE(bench.assign({task(2)}));
  CHECK_FALSE(bench.agent.is_in_sync({kSession, 5, false}));
  wire::Assignments old;
  old.session = kSession - 1;
  old.sequence = 1;
  old.complete = true;
  CHECK(bench.agent.assign(kWall, old));
  CHECK(bench.agent.tasks().size() == 1);
}

TEST_CASE("a quick start is one report, and a report is repeated until it is acknowledged") {
  Bench bench;
  REQUIRE(bench.assign({task(1)}));
  // the state "preparing" can wait
  CHECK_FALSE(bench.agent.take_report(Instant{0}, nothing_unsaved));
  CHECK(bench.agent.report_due() == Instant{0} + kReportDelay);
  bench.run(1);
  const auto report = bench.agent.take_report(Instant{1}, nothing_unsaved);
  REQUIRE(report);
  CHECK(report->observations.at(0).status.state == TaskState::kRunning);
  CHECK_FALSE(bench.agent.take_report(Instant{2}, nothing_unsaved));
  bench.agent.session_closed();
  bench.agent.session_opened(9);  // the report was not acknowledged
  const auto again = bench.agent.take_report(Instant{3}, nothing_unsaved);
  REQUIRE(again);
  bench.agent.acknowledged({9, again->sequence});
  bench.agent.session_closed();
  CHECK_FALSE(bench.agent.take_report(Instant{4}, nothing_unsaved));
}

// After a restore, the leader drops the report about a task that has no node in the backup.
TEST_CASE("a task is reported again if the leader assigns it after the report") {
  for (const bool has_ended : {false, true}) {
    CAPTURE(has_ended);
    Bench bench;
    REQUIRE(bench.assign({task(1)}));
    bench.run(1);
    if (has_ended) bench.exit(1, 0);
    bench.agent.session_closed();
    bench.open(9);
    const auto dropped = bench.agent.take_report(Instant{1}, nothing_unsaved);
    REQUIRE(dropped);
    REQUIRE(bench.assign({task(1)}));
    bench.agent.acknowledged({9, dropped->sequence});
    const auto again = bench.agent.take_report(Instant{2}, nothing_unsaved);
    REQUIRE(again);
    REQUIRE(again->observations.size() == 1);
    CHECK(again->observations[0].status.state ==
          (has_ended ? TaskState::kComplete : TaskState::kRunning));
  }
}

TEST_CASE("a terminal state is reported only once it is saved; other reports do not wait") {
  Bench bench;
  REQUIRE(bench.assign({task(1), task(2)}));
  bench.run(1);
  bench.exit(1, 0);
  bool saved = false;
  const IsUnsaved is_unsaved = [&saved](TaskId id) { return id == id_of(1) && !saved; };
  CHECK_FALSE(bench.agent.take_report(Instant{1}, is_unsaved));
  bench.run(2);
  const auto running = bench.agent.take_report(Instant{2}, is_unsaved);
  REQUIRE(running);
  REQUIRE(running->observations.size() == 1);
  CHECK(running->observations[0].task == id_of(2));
  saved = true;
  const auto ended = bench.agent.take_report(Instant{3}, is_unsaved);
  REQUIRE(ended);
  REQUIRE(ended->observations.size() == 1);
  CHECK(ended->observations[0].status.state == TaskState::kComplete);
}

TEST_CASE("a forgotten container keeps its reservation until it has ended") {
  const auto reserving = [](uint64_t number) {
    Task one = task(number);
    one.spec.own().resources.reservations.memory_bytes = 60 << 20;
    return one;
  };
  for (const bool starting : {false, true}) {
    for (const bool asked_to_stop : {false, true}) {
      CAPTURE(starting);
      CAPTURE(asked_to_stop);
      Bench bench(100 << 20);
      REQUIRE(bench.assign({reserving(1)}));
      starting ? bench.prepare(1) : bench.run(1);
      if (asked_to_stop) {
        Task stopped = reserving(1);
        stopped.desired_state = TaskState::kShutdown;
        REQUIRE(bench.assign({stopped}));
      }
      REQUIRE(bench.assign({}, {id_of(1)}));
      CHECK_FALSE(bench.agent.tasks().contains(id_of(1)));
      // A daemon that starts now finds the record with the reservation.
      const auto saves = taken<SaveTask>(bench.agent);
      REQUIRE_FALSE(saves.empty());
      REQUIRE(saves.back().record.has_value());
      const auto record = wire::decode<TaskRecord>(*saves.back().record);
      REQUIRE(record.ok());
      CHECK(record->task.desired_state >= TaskState::kShutdown);
      REQUIRE(bench.assign({reserving(2)}));
      CHECK(bench.state(2) == TaskState::kRejected);
      bench.exit(1, 143);
      CHECK_FALSE(taken<SaveTask>(bench.agent).back().record.has_value());
      REQUIRE(bench.assign({reserving(3)}));
      CHECK(bench.state(3) == TaskState::kPreparing);
    }
  }
}

TEST_CASE("a task that is assigned again while its container is stopping gets its result") {
  Bench bench;
  REQUIRE(bench.assign({task(1)}));
  bench.run(1);
  REQUIRE(bench.assign({}, {id_of(1)}));
  Task again = task(1);
  again.status.state = TaskState::kRunning;
  REQUIRE(bench.assign({again}));
  CHECK(taken<MountImage>(bench.agent).empty());
  bench.exit(1, 143);
  CHECK(bench.state(1) == TaskState::kFailed);
}

TEST_CASE("the image's configuration fills in what the specification leaves open") {
  Task spec = task(1);
  ports::ImageConfig image;
  image.entrypoint = {"/entry"};
  image.command = {"default"};
  image.env = {"A=image", "B=image", "C=image"};
  image.dir = "/image";
  struct Case {
    const char* name;
    std::vector<std::string> command;
    std::vector<std::string> args;
    std::vector<std::string> expected;
  };
  const Case cases[] = {{"neither", {}, {}, {"/entry", "default"}},
                        {"arguments", {}, {"x"}, {"/entry", "x"}},
                        {"command", {"/bin/sh"}, {}, {"/bin/sh"}},
                        {"both", {"/bin/sh"}, {"-c"}, {"/bin/sh", "-c"}}};
  for (const Case& one : cases) {
    CAPTURE(one.name);
    spec.spec.own().container.command = one.command;
    spec.spec.own().container.args = one.args;
    spec.spec.own().container.env = {"A=spec", "B"};  // "B" without "=" removes the variable
    const auto config = make_container_config(spec, image, "/rootfs", node_with({}));
    REQUIRE(config.ok());
    CHECK(config->args == one.expected);
    CHECK(config->dir == "/image");
    CHECK(config->env[1] == "C=image");
    CHECK(config->env[2] == "A=spec");
  }
  spec.spec.own().container.command.clear();
  spec.spec.own().container.args.clear();
  CHECK_FALSE(make_container_config(spec, {}, "/rootfs", node_with({})).ok());
}

TEST_CASE("a task's environment lists its generic resources") {
  Task one = task(1);
  one.spec.own().resources.reservations.generic = {{"gpu", 2}};
  const auto config = make_container_config(one, {}, "/rootfs", node_with({}));
  REQUIRE(config.ok());
  CHECK(config->env.back() == "DOCKER_RESOURCE_GPU=2");
}

TEST_CASE("the host name is the service's, else the node's with its network, else the task's") {
  struct Case {
    const char* asked;
    const char* network;
    std::string hostname;
  };
  const std::string short_id = id_of(1).to_string().substr(0, 12);
  for (const Case& one : {Case{"web", "none", "web"}, Case{"web", "host", "web"},
                          Case{"", "host", "pi-1"}, Case{"", "none", short_id}}) {
    CAPTURE(one.asked);
    CAPTURE(one.network);
    Bench bench;
    Task asked = task(1);
    asked.spec.own().container.hostname = one.asked;
    asked.spec.own().networks = {{one.network, {}}};
    REQUIRE(bench.assign({asked}));
    bench.prepare(1);
    const auto starts = taken<StartContainer>(bench.agent);
    REQUIRE(starts.size() == 1);
    CHECK(starts[0].config.hostname == one.hostname);
    CHECK(starts[0].config.env.back() == "HOSTNAME=" + one.hostname);
  }
}

TEST_CASE("placeholders get the task's values") {
  Bench bench;
  Task one = task(1);
  one.service_name = "web";
  one.service_labels = {{"rack", "r7"}};
  one.slot = 3;
  one.node_id = NodeId{{0, 9}};
  ContainerSpec& container = one.spec.own().container;
  container.hostname = "{{.Service.Name}}-{{.Task.Slot}}";
  container.env = {"WHO={{.Task.Name}}", "WHERE={{.Node.Hostname}}",
                   "RACK={{index .Service.Labels \"rack\"}}"};
  container.mounts = {{.source = "/srv/{{.Task.Slot}}", .target = "/data"}};
  Task global = one;
  global.id = id_of(2);
  global.slot = 0;
  REQUIRE(bench.assign({one, global}));
  bench.prepare(1);
  bench.prepare(2);
  const auto starts = taken<StartContainer>(bench.agent);
  REQUIRE(starts.size() == 2);
  const ports::ContainerConfig& config = starts[0].config;
  CHECK(config.hostname == "web-3");
  CHECK(std::vector(config.env.begin() + 1, config.env.end()) ==
        std::vector<std::string>{"WHO=web.3." + id_of(1).to_string(), "WHERE=pi-1", "RACK=r7",
                                 "HOSTNAME=web-3"});
  CHECK(config.mounts.at(0).source == "/srv/3");
  CHECK(starts[1].config.hostname == "web-" + one.node_id.to_string());
}

}  // namespace es::agent
