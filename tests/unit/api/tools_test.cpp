// What the tools that people run on a swarm expect of the API.

#include "core/model/restart_policy.h"
#include "doctest/doctest.h"
#include "services/daemon/api/pattern.h"
#include "tests/unit/api/api_fixture.h"

namespace es::daemon::api {
namespace {

TEST_CASE("patterns of filters") {
  struct Case {
    const char* pattern;
    const char* text;
    bool is_match;
  };
  for (const Case& one :
       {Case{"", "web", true}, Case{"eb", "web", true}, Case{"^eb", "web", false},
        Case{"^web$", "web", true}, Case{"^web$", "web2", false}, Case{"db|web", "web", true},
        Case{"^(db|web)\\.\\d+\\.", "web.12.x", true}, Case{"^(db|web)\\.", "webs.1", false},
        Case{"^a.*?c$", "abbc", true}, Case{"^ab+?c", "ac", false}, Case{"^ab?c", "ac", true},
        Case{"^(?:ab)?c", "c", true}, Case{"^[^a-c_]\\w$", "d_", true}, Case{"[a-]", "-", true},
        Case{"^[^a-c]", "b", false}}) {
    CAPTURE(std::string(one.pattern));
    CHECK(search_pattern(one.pattern, one.text).value() == one.is_match);
  }
  for (const std::string pattern : {"*a", "(a", "a)", "[a", "[b-a]", "(ab)+", "a{2}", "\\", "\\s",
                                    "(?i)a", "((((((((((a))))))))))"}) {
    CAPTURE(pattern);
    CHECK_FALSE(search_pattern(pattern, "a").ok());
  }
}

TEST_CASE("the filters of ps and images") {
  ApiFixture it;
  it.create("web", R"("Mode":{"Global":{}})");
  auto& images = it.cluster.storage.fake_images.images;
  images[0].config.exposed_ports = {"80/tcp"};
  images.push_back(images[0]);
  images[1].id = "sha256:" + std::string(64, 'b');
  images[1].tags = {"app:2"};
  images[1].created_at = images[0].created_at + seconds(10);
  struct Case {
    std::string path;
    std::string filter;
    int count;  // or the negative status
  };
  for (const Case& one : std::vector<Case>{{"containers", R"("expose":["70-90"])", 1},
                                           {"containers", R"("expose":["80/udp"])", 0},
                                           {"containers", R"("publish":["80"])", 0},
                                           {"containers", R"("publish":["8080:80"])", -400},
                                           {"containers", R"("is-task":["true"])", 1},
                                           {"containers", R"("is-task":["false"])", 0},
                                           {"containers", R"("exited":["0"])", 0},
                                           {"containers", R"("exited":["x"])", -400},
                                           {"containers", R"("status":["runing"])", -400},
                                           {"containers", R"("status":["paused","running"])", 1},
                                           {"containers", R"("name":["^/web\\."])", 1},
                                           {"containers", R"("name":["*web"])", -400},
                                           {"containers", R"("since":["nothing"])", -404},
                                           {"images", R"("before":["app:2"])", 1},
                                           {"images", R"("before":["busybox"])", 0},
                                           {"images", R"("since":["busybox"])", 1},
                                           {"images", R"("since":["nothing"])", -404},
                                           {"images", R"("until":["1700000005"])", 1},
                                           {"images", R"("reference":["app:[1-3]"])", 1},
                                           {"images", R"("reference":["app:[1"])", -400}}) {
    CAPTURE(one.filter);
    const auto response = it.call(
        "GET", "/" + one.path + "/json?filters=" + http::percent_encode("{" + one.filter + "}"));
    CHECK((response->status == 200 ? static_cast<int>(response->json().size())
                                   : -response->status) == one.count);
  }
}

TEST_CASE("the list of services names the endpoint mode, as Traefik's lbswarm needs") {
  ApiFixture it;
  it.create("web", R"("EndpointSpec":{})");
  CHECK(it.call("GET", "/services")->json()[0]["Spec"]["EndpointSpec"]["Mode"] == "vip");
}

TEST_CASE("a task whose restart was requested gets a successor at once, against its policy") {
  ApiFixture it;
  it.call("POST", "/services/create", R"({"Name":"web","TaskTemplate":{
      "ContainerSpec":{"Image":"busybox"},"RestartPolicy":{"Condition":"none"}}})");
  for (int turns = 0; turns < 4; ++turns) it.cluster.tick();
  Task ended;
  for (const auto& [id, task] : it.cluster.replica().rows<Task>()) ended = *task;
  ended.status.state = TaskState::kShutdown;
  ended.status.reason = TaskReason::kRestartRequested;
  it.cluster.put(ended);
  it.cluster.tick();
  size_t successors = 0;
  for (const auto& [id, task] : it.cluster.replica().rows<Task>()) {
    if (id == ended.id) continue;
    ++successors;
    CHECK(task->attempt == 0);
    CHECK(task->desired_state == TaskState::kRunning);
  }
  CHECK(successors == 1);
}

TEST_CASE("after an update that changes nothing, PreviousSpec equals Spec, but a rollback works") {
  ApiFixture it;
  it.create("web");
  const auto update = [&](const char* user, const std::string& more = "") {
    Json service = it.call("GET", "/services/web")->json();
    service["Spec"]["TaskTemplate"]["ContainerSpec"]["User"] = user;
    const std::string version = json::print(service["Version"]["Index"]);
    const std::string spec = json::print(service["Spec"]);
    REQUIRE(it.call("POST", "/services/web/update?version=" + version + more, spec)->status == 200);
    service = it.call("GET", "/services/web")->json();
    CHECK_FALSE(service.contains("SpecRepeated"));
    const auto user_in = [&](const char* name) {
      return service[name]["TaskTemplate"]["ContainerSpec"].value("User", "");
    };
    return user_in("PreviousSpec") + ">" + user_in("Spec");
  };
  CHECK(update("a") == ">a");
  CHECK(update("b") == ">b");  // "a" has never run, so it is no way back
  CHECK(update("b") == "b>b");
  CHECK(update("b", "&rollback=previous") == "b>");
}

}  // namespace
}  // namespace es::daemon::api
