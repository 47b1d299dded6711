// The lines that an operator finds in the logs of a simulated cluster.

#include <algorithm>
#include <initializer_list>
#include <string_view>

#include "tests/unit/node/swarm.h"

namespace es::sim {

namespace {

// Collects the lines of all boards.
struct LoggedCluster {
  std::vector<std::string> lines;
  Cluster cluster{ClusterOptions()};

  LoggedCluster(size_t managers, size_t workers) {
    cluster.world().log = [this](const LogRecord& record) {
      if (record.level >= LogLevel::kInfo) lines.push_back(format_log_record(record));
    };
    form(cluster, managers, workers);
    cluster.run(seconds(5));
  }

  // Number of lines that contain all parts.
  size_t count(std::initializer_list<std::string_view> parts) const {
    return static_cast<size_t>(std::ranges::count_if(lines, [&](const std::string& line) {
      return std::ranges::all_of(
          parts, [&](std::string_view part) { return line.find(part) != std::string::npos; });
    }));
  }
  void submit(orchestrator::Command command, Duration wait = seconds(5)) {
    REQUIRE(cluster.command(std::move(command)).ok());
    cluster.run(wait);
  }
  void create(ServiceSpec spec, uint64_t replicas = 1) {
    if (!spec.mode.global) spec.mode.replicated = ReplicatedMode{replicas};
    submit(orchestrator::CreateService{std::move(spec)});
  }
  void set_image(const std::string& name, const std::string& image) {
    const auto current = cluster.tables()->service_by_name(name);
    ServiceSpec spec = current->spec;
    spec.task.own().container.image = image;
    submit(orchestrator::UpdateService{current->id, current->meta.version, spec}, seconds(30));
  }
  void script_crash() {
    Behaviour& crash = cluster.world().script.by_image["crash"];
    crash.exits_with = 3;
    crash.exits_after = seconds(1);
  }
};

}  // namespace

TEST_CASE("decision log: a node goes down, its tasks move, and it comes back") {
  LoggedCluster logged(1, 1);
  CHECK(logged.count({"node joined", "hostname=w2", "worker token"}) == 1);
  logged.lines.clear();
  logged.create(service("web"), 2);
  ServiceSpec global = service("agent");
  global.mode = {};
  global.mode.global.emplace();
  logged.create(global);
  logged.cluster.run(minutes(1));
  CHECK(logged.lines.empty());

  logged.cluster.power_off(logged.cluster.board(1));
  logged.cluster.run(minutes(1));
  CHECK(logged.count({"leader: node is down", "hostname=w2", "reason="}) == 1);
  CHECK(logged.count({"task moved service=web slot=", " hostname=w2 reason=\"node down\"",
                      "new_hostname=m1"}) == 1);
  CHECK(logged.count({"task stopped service=agent task=", "hostname=w2 reason=\"node down\""}) ==
        1);
  CHECK(logged.count({"orchestrator: "}) == 2);

  logged.cluster.start(logged.cluster.board(1));
  logged.cluster.run(minutes(1));
  CHECK(logged.count({"leader: node is back", "hostname=w2"}) == 1);
  CHECK(logged.count({"task resumed service=agent", "hostname=w2"}) == 1);
  CHECK(logged.count({"task moved service=web", "its node is back", "new_hostname=w2"}) == 1);
  CHECK(logged.count({"orchestrator: "}) == 4);
}

TEST_CASE("decision log: a crash, its restart, and the end of the attempts") {
  LoggedCluster logged(1, 0);
  logged.script_crash();
  ServiceSpec spec = service("limited");
  spec.task.own().container.image = "crash";
  spec.task.own().restart.max_attempts = 1;
  logged.create(spec);
  spec.name = "once";
  spec.task.own().restart.condition = RestartCondition::kNone;
  logged.create(spec);
  logged.cluster.run(minutes(1));
  CHECK(logged.count({"task restarted service=limited slot=1", "task failed", "exit_code=3"}) == 1);
  CHECK(logged.count({"task not restarted service=limited", "attempts are used up"}) == 1);
  CHECK(logged.count({"task not restarted service=once", "condition is none", "exit_code=3"}) == 1);
  CHECK(logged.count({"orchestrator: "}) == 3);
}

TEST_CASE("decision log: what the operator does to a node, and the tasks that it displaces") {
  LoggedCluster logged(1, 1);
  Cluster& cluster = logged.cluster;
  const auto edit_worker = [&](auto edit) {
    logged.submit(update_of(cluster, cluster.board(1), edit));
  };
  ServiceSpec spec = service("web");
  spec.task.own().placement.constraints = {"node.labels.disk==ssd"};
  logged.create(spec);
  edit_worker([](NodeSpec& node) { node.labels["disk"] = "hdd"; });  // the scheduler tries again
  CHECK(logged.count({"task cannot be scheduled service=web slot=1", "no suitable node"}) == 1);

  edit_worker([](NodeSpec& node) { node.labels["disk"] = "ssd"; });
  edit_worker([](NodeSpec& node) { node.availability = NodeAvailability::kDrain; });
  CHECK(logged.count({"leader: node drained", "hostname=w2"}) == 1);
  CHECK(logged.count({"task moved", "reason=\"node drained\""}) == 1);
  edit_worker([](NodeSpec& node) { node.availability = NodeAvailability::kActive; });
  edit_worker([](NodeSpec& node) { node.labels.clear(); });
  CHECK(logged.count({"task moved", "no longer meets constraints"}) == 1);

  edit_worker([](NodeSpec& node) { node.role = NodeRole::kManager; });
  edit_worker([](NodeSpec& node) { node.role = NodeRole::kWorker; });
  logged.submit(orchestrator::RemoveNode{cluster.board(1).id(), true});
  for (const std::string_view message :
       {"node activated", "node promoted", "node demoted", "node removed"}) {
    CAPTURE(message);
    CHECK(logged.count({message, "hostname=w2", "through the API"}) == 1);
  }
}

TEST_CASE("decision log: an update completes, pauses or rolls back") {
  LoggedCluster logged(1, 0);
  logged.script_crash();
  logged.create(service("web"));
  logged.set_image("web", "newer");
  CHECK(logged.count({"update started service=web image=newer"}) == 1);
  CHECK(logged.count({"update completed service=web"}) == 1);
  CHECK(logged.count({"orchestrator: "}) == 2);  // nothing about the replaced task
  logged.set_image("web", "crash");
  CHECK(logged.count({"update paused service=web", "due to failure"}) == 1);

  ServiceSpec spec = service("safe");
  spec.update.emplace().failure_action = FailureAction::kRollback;
  logged.create(spec);
  logged.set_image("safe", "crash");
  CHECK(logged.count({"rollback started service=safe", "due to failure"}) == 1);
  CHECK(logged.count({"rollback completed service=safe"}) == 1);
}

TEST_CASE("decision log: a new leader repeats nothing") {
  LoggedCluster logged(3, 2);
  ServiceSpec spec = service("web");
  spec.task.own().placement.constraints = {"node.labels.disk==ssd"};
  logged.create(spec);
  logged.cluster.power_off(logged.cluster.board(4));
  logged.cluster.run(seconds(30));
  CHECK(logged.count({"node is down", "hostname=w5"}) == 1);

  logged.lines.clear();
  Board& old_leader = *logged.cluster.leader();
  logged.cluster.power_off(old_leader);
  logged.cluster.run(seconds(30));
  const std::string hostname = "hostname=" + old_leader.name();
  CHECK(logged.count({"node is down", hostname}) == 1);
  CHECK(logged.count({"leader: node "}) == logged.count({"leader: node ", hostname}));
  CHECK(logged.count({"service=web"}) == 0);
}

}  // namespace es::sim
