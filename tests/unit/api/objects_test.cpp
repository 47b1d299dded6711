// Services, tasks and nodes as the API shows them, over real tables.

#include <map>
#include <set>

#include "doctest/doctest.h"
#include "services/daemon/api/lookup.h"
#include "tests/unit/api/api_fixture.h"

namespace es::daemon::api {
namespace {

std::string filters(const std::string& json) { return "filters=" + http::percent_encode(json); }

TEST_CASE("a service from its creation to its end") {
  ApiFixture it;
  const std::string id = it.create("web", R"("Mode":{"Replicated":{"Replicas":2}})");
  CHECK(NodeId::parse(id).has_value());

  Json service = it.call("GET", "/services/web")->json();
  CHECK(service["ID"] == id);
  CHECK(service["Spec"]["Name"] == "web");
  CHECK(service["CreatedAt"].get<std::string>().starts_with("20"));
  CHECK_FALSE(service.contains("SpecVersion"));
  const std::string version = std::to_string(service["Version"]["Index"].get<uint64_t>());

  const Json status = it.call("GET", "/services?status=1")->json()[0]["ServiceStatus"];
  CHECK(json::print(status) == R"({"RunningTasks":2,"DesiredTasks":2,"CompletedTasks":0})");

  service["Spec"]["Mode"]["Replicated"]["Replicas"] = 3;
  const std::string spec = json::print(service["Spec"]);
  CHECK(it.call("POST", "/services/" + id + "/update?version=" + version, spec)
            ->json()["Warnings"]
            .is_null());
  const auto stale = it.call("POST", "/services/" + id + "/update?version=" + version, spec);
  CHECK(stale->status == 500);
  CHECK(stale->message() == "update out of sequence");
  CHECK(it.call("POST", "/services/web/update", spec)->message() == "invalid service version ''");
  CHECK(it.call("POST", "/services/web/update?version=1&rollback=next", spec)->status == 400);
  CHECK(it.call("POST", "/services/web/update?version=x1", spec)->status == 400);

  CHECK(it.call("DELETE", "/services/" + id.substr(0, 6))->status == 200);
  CHECK(it.call("DELETE", "/services/" + id)->status == 404);
  CHECK(it.call("GET", "/services/web")->message() == "service web not found");
}

TEST_CASE("a rollback asks for the previous spec") {
  ApiFixture it;
  const std::string id = it.create("web");
  Json service = it.call("GET", "/services/web")->json();
  service["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"] = Json::array({"A=b"});
  const auto update = [&](const std::string& more) {
    const Json now = it.call("GET", "/services/web")->json();
    return it.call("POST",
                   "/services/" + id + "/update?version=" +
                       std::to_string(now["Version"]["Index"].get<uint64_t>()) + more,
                   json::print(service["Spec"]));
  };
  CHECK(update("")->status == 200);
  CHECK(it.call("GET", "/services/web")->json()["PreviousSpec"]["Name"] == "web");
  CHECK(update("&rollback=previous")->status == 200);
  CHECK_FALSE(it.call("GET", "/services/web")
                  ->json()["Spec"]["TaskTemplate"]["ContainerSpec"]
                  .contains("Env"));
}

TEST_CASE("rollback=none, which docker CLI 29 sends, is an ordinary update") {
  ApiFixture it;
  it.create("web");
  Json service = it.call("GET", "/services/web")->json();
  const auto update = [&] {
    return it.call("POST",
                   "/services/web/update?rollback=none&version=" +
                       std::to_string(service["Version"]["Index"].get<uint64_t>()),
                   json::print(service["Spec"]));
  };
  service["Spec"]["TaskTemplate"]["ContainerSpec"]["Dir"] = "relative";
  CHECK(update()->status == 400);
  service["Spec"]["TaskTemplate"]["ContainerSpec"]["Dir"] = "/data";
  CHECK(update()->status == 200);
  CHECK(it.call("GET", "/services/web")->json()["Spec"]["TaskTemplate"]["ContainerSpec"]["Dir"] ==
        "/data");
}

TEST_CASE("bad bodies change nothing") {
  ApiFixture it;
  for (const std::string body :
       {"", "{", "[]", "null", "1", R"({"Nonsense":1})", R"({"Name":3})", "{\"Name\":\"a\xff\"}"}) {
    CAPTURE(body);
    const auto response = it.call("POST", "/services/create", body);
    CHECK(response->status == 400);
    CHECK_FALSE(response->message().empty());
  }
  CHECK(it.cluster.replica().rows<Service>().empty());
}

TEST_CASE("errors of the cluster have Docker's status codes") {
  ApiFixture it;
  it.create("web");
  const std::string container = R"("TaskTemplate":{"ContainerSpec":{"Image":"busybox"}})";
  CHECK(it.call("POST", "/services/create", R"({"Name":"web",)" + container + "}")->status == 409);
  CHECK(it.call("POST", "/services/create", R"({"Name":"-",)" + container + "}")->status == 400);
  CHECK(it.call("POST", "/services/create", R"({"Name":"x","TaskTemplate":{"ContainerSpec":{}}})")
            ->status == 400);
}

TEST_CASE("a service without a name gets one that is free") {
  ApiFixture it;
  std::set<std::string> names;
  for (int i = 0; i < 3; ++i) {
    const std::string id = it.create("");
    names.insert(it.call("GET", "/services/" + id)->json()["Spec"]["Name"].get<std::string>());
  }
  CHECK(names.size() == 3);
}

TEST_CASE("insertDefaults fills in what applies") {
  ApiFixture it;
  it.create("web");
  const Json spec = it.call("GET", "/services/web?insertDefaults=1")->json()["Spec"];
  CHECK(spec["TaskTemplate"]["ContainerSpec"]["StopGracePeriod"] == 10'000'000'000);
  CHECK(json::print(spec["TaskTemplate"]["RestartPolicy"]) ==
        R"({"Condition":"any","Delay":5000000000,"MaxAttempts":0})");
  CHECK(
      json::print(spec["UpdateConfig"]) ==
      R"({"Parallelism":1,"FailureAction":"pause","Monitor":5000000000,"MaxFailureRatio":0,"Order":"stop-first"})");
  CHECK(spec["EndpointSpec"]["Mode"] == "vip");
  const auto again = it.call("GET", "/services/web")->json()["Spec"];
  CHECK_FALSE(again.contains("UpdateConfig"));
}

TEST_CASE("lists of services are filtered") {
  ApiFixture it;
  const std::string web = it.create("web", R"("Labels":{"tier":"front"})");
  it.create("webhook");
  it.create("each", R"("Mode":{"Global":{}})");
  const auto names = [&](const std::string& filter) {
    std::string out;
    std::set<std::string> sorted;
    for (const Json& one : it.call("GET", "/services?" + filters(filter))->json())
      sorted.insert(one["Spec"]["Name"]);
    for (const std::string& name : sorted) out += name + " ";
    return out;
  };
  CHECK(names("{}") == "each web webhook ");
  CHECK(names(R"({"name":{"web":true}})") == "web webhook ");
  CHECK(names(R"({"id":[")" + web.substr(0, 8) + "\"]}") == "web ");
  CHECK(names(R"({"label":["tier"]})") == "web ");
  CHECK(names(R"({"label":["tier=back"]})") == "");
  CHECK(names(R"({"mode":["global"]})") == "each ");
  CHECK(it.call("GET", "/services?" + filters(R"({"nme":["x"]})"))->message() ==
        "invalid filter 'nme'");
}

TEST_CASE("tasks") {
  ApiFixture it;
  it.cluster.failing_images["bad"] = "task: non-zero exit (137): out of memory";
  const std::string web =
      it.create("web", R"("Mode":{"Replicated":{"Replicas":3}},"Labels":{"tier":"front"})");
  it.create("other");
  const auto count = [&](const std::string& filter) {
    const auto response = it.call("GET", "/tasks?" + filters(filter));
    REQUIRE_MESSAGE(response->status == 200, response->body);
    return response->json().size();
  };
  CHECK(count("{}") == 4);
  CHECK(count(R"({"service":["web"]})") == 3);
  CHECK(count(R"({"service":[")" + web.substr(0, 9) + "\"]}") == 3);
  CHECK(count(R"({"name":["web.2"]})") == 1);
  CHECK(count(R"({"name":["we"]})") == 3);
  CHECK(count(R"({"desired-state":["running"]})") == 4);
  CHECK(count(R"({"desired-state":["shutdown"]})") == 0);
  CHECK(count(R"({"label":["tier=front"]})") == 3);
  CHECK(count(R"({"_up-to-date":["true"]})") == 4);
  CHECK(count(R"({"node":["self"]})") == count(R"({"node":["es1"]})"));
  CHECK(it.call("GET", "/tasks?" + filters(R"({"service":["nothing"]})"))->status == 404);
  CHECK(it.call("GET", "/tasks?" + filters(R"({"node":["nothing"]})"))->status == 404);
  CHECK(it.call("GET", "/tasks?" + filters(R"({"desired-state":["happy"]})"))->status == 400);

  const Json task = it.call("GET", "/tasks?" + filters(R"({"name":["web.1"]})"))->json()[0];
  CHECK(task["ServiceID"] == web);
  CHECK(task["Slot"] == 1);
  CHECK(task["DesiredState"] == "running");
  CHECK(task["Status"]["State"] == "running");
  CHECK(json::print(task["Status"]["ContainerStatus"]) ==
        R"({"ContainerID":"c0ffee","PID":4711,"ExitCode":0})");
  CHECK(task["Spec"]["ContainerSpec"]["Image"] == "busybox");
  for (const char* hidden : {"SpecVersion", "ServiceName", "Attempt", "StartDelay", "CreatedIndex"})
    CHECK_FALSE(task.contains(hidden));
  CHECK(it.call("GET", "/tasks/" + task["ID"].get<std::string>())->json()["ID"] == task["ID"]);
  CHECK(it.call("GET", "/tasks/zzz")->message() == "task zzz not found");
}

TEST_CASE("an updated service has tasks with the old spec") {
  ApiFixture it;
  it.create("web", R"("Mode":{"Replicated":{"Replicas":2}})");
  Json service = it.call("GET", "/services/web")->json();
  service["Spec"]["TaskTemplate"]["ForceUpdate"] = 1;
  it.call(
      "POST",
      "/services/web/update?version=" + std::to_string(service["Version"]["Index"].get<uint64_t>()),
      json::print(service["Spec"]));
  const Json fresh =
      it.call("GET", "/tasks?" + filters(R"({"_up-to-date":["true"],"service":["web"]})"))->json();
  const Json all = it.call("GET", "/tasks?" + filters(R"({"service":["web"]})"))->json();
  CHECK(fresh.size() < all.size());
}

TEST_CASE("a node that has just started does not show old states of its tasks as observed") {
  ApiFixture it;
  it.create("web", R"("Mode":{"Replicated":{"Replicas":6}})");
  const std::string own = it.cluster.membership.local.node.to_string();
  const auto states = [&] {
    std::map<std::string, size_t> count;
    for (const Json& task : it.call("GET", "/tasks")->json()) {
      ++count[(task["NodeID"] == own ? "own " : "other ") +
              task["Status"]["State"].get<std::string>()];
    }
    return count;
  };
  const auto running = [&] {
    return it.call("GET", "/services?status=1")
        ->json()[0]["ServiceStatus"]["RunningTasks"]
        .get<size_t>();
  };
  const auto before = states();
  const size_t own_tasks = before.at("own running");
  REQUIRE(own_tasks > 0);
  REQUIRE(before.at("other running") == 6 - own_tasks);

  it.cluster.tasks.just_started = true;
  CHECK(states() == std::map<std::string, size_t>{{"own assigned", own_tasks},
                                                  {"other running", 6 - own_tasks}});
  CHECK(running() == 6 - own_tasks);

  // The node has seen its tasks, but the leader has not written this to the log yet.
  it.cluster.tasks.just_started = false;
  const auto failed = it.cluster.tables()->tasks_of_node(it.cluster.membership.local.node).front();
  it.cluster.tasks.seen[failed->id] = failed->status;
  it.cluster.tasks.seen[failed->id].state = TaskState::kFailed;
  it.cluster.tasks.seen[failed->id].err = "the node restarted";
  CHECK(states().at("own failed") == 1);
  CHECK(running() == 5);
  CHECK(it.call("GET", "/tasks/" + failed->id.to_string())->json()["Status"]["Err"] ==
        "the node restarted");
}

TEST_CASE("tasks of a node that is down do not count as running") {
  ApiFixture it;
  it.create("each", R"("Mode":{"Global":{}})");
  const auto status = [&] {
    return json::print(it.call("GET", "/services?status=1")->json()[0]["ServiceStatus"]);
  };
  CHECK(status() == R"({"RunningTasks":5,"DesiredTasks":5,"CompletedTasks":0})");
  it.cluster.alive.set(it.cluster.node_named("es4"), NodeState::kDown);
  it.cluster.tick();
  CHECK(status().starts_with(R"({"RunningTasks":4,)"));
}

TEST_CASE("nodes") {
  ApiFixture it;
  const Json nodes = it.call("GET", "/nodes")->json();
  CHECK(nodes.size() == 5);
  const Json first = it.call("GET", "/nodes/es1")->json();
  CHECK(first["Description"]["Platform"]["Architecture"] == "x86_64");
  CHECK(json::print(first["ManagerStatus"]) ==
        R"({"Leader":true,"Reachability":"reachable","Addr":"10.99.0.1:2377"})");
  CHECK(json::print(first["Status"]) == R"({"State":"ready","Addr":"10.99.0.1"})");
  CHECK(json::print(first["Spec"]) == R"({"Labels":{},"Role":"manager","Availability":"active"})");
  CHECK_FALSE(it.call("GET", "/nodes/es4")->json().contains("ManagerStatus"));

  it.cluster.unreachable.insert(it.cluster.node_named("es2"));
  it.cluster.alive.set(it.cluster.node_named("es2"), NodeState::kDown);
  const Json second = it.call("GET", "/nodes/es2")->json();
  CHECK(second["ManagerStatus"]["Reachability"] == "unreachable");
  CHECK(second["Status"]["State"] == "down");

  const auto count = [&](const std::string& filter) {
    return it.call("GET", "/nodes?" + filters(filter))->json().size();
  };
  CHECK(count(R"({"role":["Manager"]})") == count(R"({"role":["manager"]})"));
  CHECK(it.call("GET", "/nodes?" + filters(R"({"role":["boss"]})"))->message() ==
        "Invalid role filter: 'boss'");
  CHECK(it.call("GET", "/nodes?" + filters(R"({"membership":["foo"]})"))->status == 400);
  CHECK(count(R"({"role":["worker"]})") == 2);
  CHECK(count(R"({"name":["es"]})") == 5);
  CHECK(count(R"({"name":["es3"]})") == 1);
  CHECK(count(R"({"membership":["pending"]})") == 0);
  CHECK(count(R"({"node.label":["rack"]})") == 0);
}

TEST_CASE("nodes are changed and removed") {
  ApiFixture it;
  const auto version = [&](const std::string& name) {
    return std::to_string(
        it.call("GET", "/nodes/" + name)->json()["Version"]["Index"].get<uint64_t>());
  };
  const auto update = [&](const std::string& name, const std::string& spec) {
    return it.call("POST", "/nodes/" + name + "/update?version=" + version(name), spec);
  };
  CHECK(
      update("es4", R"({"Role":"worker","Availability":"drain","Labels":{"rack":"r1"}})")->status ==
      200);
  CHECK(it.call("GET", "/nodes/es4")->json()["Spec"]["Labels"]["rack"] == "r1");
  CHECK(update("es4", R"({"Availability":"drain"})")->message() == "invalid Role: \"\"");
  CHECK(update("es4", R"({"Role":"worker"})")->message() == "invalid Availability: \"\"");
  CHECK(update("es4", R"({"Role":"boss","Availability":"drain"})")->message() ==
        "Role: \"boss\" must be one of worker, manager");
  CHECK(it.call("DELETE", "/nodes/es5")->status == 400);
  CHECK(it.call("DELETE", "/nodes/es5?force=1")->status == 200);
  CHECK(it.call("DELETE", "/nodes/es5?force=1")->status == 404);
}

TEST_CASE("lookup: id, then name, then a unique prefix") {
  ApiFixture it;
  const std::string id = it.create("web");
  // Another service's name is a prefix of this id. The name wins.
  const std::string named = it.create("x" + id.substr(1, 5));
  const state::Tables& tables = it.cluster.replica();
  CHECK((*find_service(tables, id))->spec.name == "web");
  CHECK((*find_service(tables, id.substr(0, 10)))->spec.name == "web");
  CHECK((*find_service(tables, "x" + id.substr(1, 5)))->id.to_string() == named);
  CHECK(find_service(tables, "").error().code == Errc::kNotFound);
  CHECK(find_service(tables, std::string(10'000, 'x')).error().message.size() < 200);
  std::set<char> firsts;
  std::string shared;
  for (const auto& [node_id, node] : tables.rows<Node>()) {
    if (!firsts.insert(node_id.to_string()[0]).second) shared = node_id.to_string().substr(0, 1);
  }
  for (int i = 0; shared.empty(); ++i) {
    const NodeId more = it.cluster.add_node("more" + std::to_string(i), NodeRole::kWorker);
    if (!firsts.insert(more.to_string()[0]).second) shared = more.to_string().substr(0, 1);
  }
  const auto ambiguous = it.call("GET", "/nodes/" + shared);
  CHECK(ambiguous->status == 400);
  CHECK(ambiguous->message().starts_with("node " + shared + " is ambiguous ("));
  it.cluster.add_node("es1", NodeRole::kWorker);
  CHECK(it.call("GET", "/nodes/es1")->message() == "node es1 is ambiguous (2 matches found)");
}

}  // namespace
}  // namespace es::daemon::api
