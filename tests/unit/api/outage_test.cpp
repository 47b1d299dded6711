// What the API shows of restarts and outages, and its commands for them.

#include "doctest/doctest.h"
#include "tests/unit/api/api_fixture.h"

namespace es::daemon::api {

TEST_CASE("restarts appear only in tasks that have some") {
  ApiFixture it;
  it.create("web");
  Task task = *it.cluster.replica().rows<Task>().begin()->second;
  const auto shown = [&] {
    it.cluster.put(task);
    task = *it.cluster.replica().task(task.id);
    return it.call("GET", "/tasks/" + task.id.to_string())->json();
  };
  const auto counts = [&] {
    return json::print(it.call("GET", "/services?status=1")->json()[0]["ServiceStatus"]);
  };
  task.status.container.storage = Storage::kStateful;
  task.home_node = task.node_id;
  for (const char* name : {"Restarts", "Storage", "HomeNodeID"})
    CHECK(json::print(shown()).find(name) == std::string::npos);

  task.attempt = 2;
  task.status.restarts = {2, 1, "exit 1"};
  CHECK(json::print(shown()["Status"]["Restarts"]) ==
        R"({"FailureStreak":2,"LocalCount":1,"LastError":"exit 1","Count":3})");
  CHECK(counts() ==
        R"({"RunningTasks":1,"DesiredTasks":1,"CompletedTasks":0,"CrashLoopingTasks":1})");

  task.status.restarts = {};
  task.status.container.pid = 0;
  task.status.container.health = HealthState::kStarting;
  CHECK(shown()["Status"]["State"] == "starting");
  CHECK(counts() == R"({"RunningTasks":0,"DesiredTasks":1,"CompletedTasks":0})");
}

TEST_CASE("release and rebalance reach the leader, but not from a worker") {
  ApiFixture it;
  const ServiceId web = *ServiceId::parse(it.create("web"));
  const std::pair<const char*, orchestrator::Command> cases[] = {
      {"/edgeswarm/v1/volumes/db/abandon?node=es4", orchestrator::AbandonVolume{"db", "es4"}},
      {"/edgeswarm/v1/services/web/rebalance", orchestrator::RebalanceService{web}},
      {"/edgeswarm/v1/services/rebalance", orchestrator::RebalanceService{}}};
  for (const auto& one : cases) {
    it.call("POST", one.first);
    CHECK((it.cluster.commands.back() == one.second));
  }
  it.cluster.membership.local.is_manager = false;
  for (const auto& one : cases)
    CHECK(it.call("POST", one.first)->message().starts_with("This node is not a swarm manager"));
}

}  // namespace es::daemon::api
