// Compose files. tests/e2e/clients/test_compose.py compares the results with those of Docker's
// client.

#include <doctest.h>

#include "services/client/compose/stack.h"
#include "services/client/console/document.h"
#include "services/shared/specs/stack_form.h"

namespace es::client::compose {

namespace {

// The value at `pointer` in the container of the last service, or the error.
std::string planned(const std::vector<std::string>& files, const std::string& pointer = "/Image") {
  Project project{"s", "/project", {{"SET", "1"}, {"EMPTY", ""}}, {}, {}};
  for (const std::string& text : files) {
    if (const Status added = project.add_file(text, "f"); !added.ok()) return added.error().message;
  }
  const auto stack = plan_stack(project);
  if (!stack.ok()) return stack.error().message;
  return value_at(specs::objects_of(*stack).back().spec,
                  ("/TaskTemplate/ContainerSpec" + pointer).c_str())
      .dump();
}

std::string web_with(const std::string& line) {
  return "services:\n web:\n  image: a\n  " + line + "\n";
}

TEST_CASE("variables have defaults, alternatives and errors") {
  for (const auto& [text, expected] : {std::pair("$SET${SET}$$SET", "11$SET"),
                                       {"${NONE}", ""},
                                       {"$(date) $1 a$", "$(date) $1 a$"},
                                       {"${EMPTY:-a}${EMPTY-b}${NONE-c}", "ac"},
                                       {"${EMPTY:+a}${EMPTY+b}${NONE+c}", "b"},
                                       {"${NONE:-${ALSO:-${SET}}}", "1"},
                                       {"${NONE:-$2y$SET$$}", "$2y$SET$$"},
                                       {"${NONE:-$SET/a}", "1/a"},
                                       {"${SET:-${NONE:?}}", "1"}}) {
    CHECK(planned({web_with("command: ['" + std::string(text) + "']")}, "/Args/0") ==
          Json(expected).dump());
  }
}

TEST_CASE("a job becomes a service with a job mode and a schedule") {
  Project project{"s", "/project", {}, {}, {}};
  REQUIRE(project
              .add_file("jobs:\n a:\n  image: a\n  triggers:\n   schedule:\n"
                        "    - {cron: '0 3 * * *', timezone: Europe/Berlin}\n",
                        "f")
              .ok());
  const auto stack = plan_stack(project);
  REQUIRE(stack.ok());
  const Json spec = specs::objects_of(*stack).back().spec;
  CHECK(value_at(spec, "/Mode").contains("ReplicatedJob"));
  CHECK(text_at(spec, "/Labels/edgeswarm.schedule") == "0 3 * * *");
  CHECK(text_at(spec, "/Labels/edgeswarm.schedule.timezone") == "Europe/Berlin");
  CHECK(planned({"jobs:\n a:\n  image: a\n"}).find("needs triggers") != std::string::npos);
}

TEST_CASE("a job extends a service or another job") {
  Project project{"s", "/project", {}, {}, {}};
  REQUIRE(project
              .add_file("services:\n a: {image: a, environment: [A=1]}\njobs:\n"
                        " b: {extends: a, triggers: {manual: true}}\n c: {extends: b}\n",
                        "f")
              .ok());
  const auto stack = plan_stack(project);
  REQUIRE(stack.ok());
  const Json spec = specs::objects_of(*stack).back().spec;
  CHECK(text_at(spec, "/Name") == "s_c");
  CHECK(value_at(spec, "/TaskTemplate/ContainerSpec/Env").dump() == R"(["A=1"])");
  CHECK(text_at(spec, "/Labels/edgeswarm.schedule") == "manual");
}

TEST_CASE("a later file replaces commands, and merges variables and mounts") {
  const std::vector files{
      web_with("command: [a, b]\n  environment: [A=1, B=1]\n  volumes: [./one:/x]"),
      web_with("command: c 'd e'\n  environment: {B: 2}\n  volumes: [../two:/x]")};
  CHECK(planned(files, "/Args") == R"(["c","d e"])");
  CHECK(planned(files, "/Env") == R"(["A=1","B=2"])");
  CHECK(planned(files, "/Mounts/0/Source") == R"("/two")");
}

TEST_CASE("names of images and capabilities are written as Docker's client writes them") {
  CHECK(planned({"services: {web: {image: docker.io/library/redis}}"}) == R"("redis:latest")");
  const std::string pinned = "acme/app:1@sha256:" + std::string(64, 'a');
  CHECK(planned({"services: {web: {image: 'docker.io/" + pinned + "'}}"}) == Json(pinned).dump());
  CHECK(planned({web_with("cap_add: [net_admin, ALL]")}, "/CapabilityAdd") == R"(["ALL"])");
}

TEST_CASE("an error names the file, the line and the key") {
  for (const auto& [line, expected] :
       {std::pair(
            "enviroment: {}",
            "services.web.enviroment: stacks do not have this key; did you mean environment?"),
        {"volumes_from: [a]", "services.web.volumes_from: stacks do not allow this key; define"},
        {"user: ${NONE:?ask Anna}", "services.web.user: the variable NONE must be set"},
        {"user: ${", "services.web.user: invalid use of $"},
        {"init: perhaps", "services.web.init: must be true or false"},
        {"secrets: [key]", "\"key\" is not defined"},
        {"volumes: [data:/d]", "\"data\" is not defined"},
        {"networks: [back]", "\"back\" is not defined"},
        {"deploy: {replicas: -1}", "services.web.deploy.replicas: "},
        {"ports: [70000]", "services.web.ports: "},
        {"image: b", "is defined twice"},
        {"x-a: &a [*a]", "must be complete before this alias"},
        {"user: !x a", "is not supported"}}) {
    const std::string error = planned({web_with(line)});
    CHECK_MESSAGE((error.starts_with("f:4: ") && error.find(expected) != error.npos), error);
  }
}

TEST_CASE("alias bombs, deep nesting and large files are refused") {
  std::string bomb = "x-0: &a0 [x]\n";
  for (int i = 1; i < 30; ++i) {
    const std::string last = "*a" + std::to_string(i - 1);
    bomb +=
        "x-" + std::to_string(i) + ": &a" + std::to_string(i) + " [" + last + ", " + last + "]\n";
  }
  CHECK(planned({bomb}).ends_with("too many values after expanding its aliases"));
  CHECK(planned({std::string(100'000, '[')}).ends_with("32 levels deep"));
  CHECK(planned({std::string(10 << 20, '#')}) == "f is larger than 1 MiB");
}

TEST_CASE("a value of the wrong type never crashes the parser") {
  for (const std::string key :
       {"command", "environment", "env_file", "ulimits", "extra_hosts", "healthcheck", "ports",
        "networks", "secrets", "volumes", "tmpfs", "restart", "deploy", "logging", "sysctls"}) {
    for (const char* shape : {"", "''", "':'", "[]", "{}", "[~]", "['']", "[[a]]", "[{}]", "{a: ~}",
                              "{a: {b: []}}", "[{target: [a]}]", "{test: []}", "{default: [a]}"})
      CHECK_FALSE(planned({web_with(key + ": " + shape), web_with(key + ": " + shape)}).empty());
  }
}

}  // namespace

}  // namespace es::client::compose
