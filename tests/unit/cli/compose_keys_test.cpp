// The keys of Compose that Swarm does not have. docs/guide/reference/compose-keys.md is made from
// the table of keys; ES_REWRITE=1 updates it.

#include <doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "core/base/text.h"
#include "services/client/compose/dotenv.h"
#include "services/client/compose/keys.h"
#include "services/client/compose/stack.h"
#include "services/client/console/document.h"
#include "services/shared/specs/stack_form.h"

namespace es::client::compose {

namespace {

// The value at `pointer` in the last service, or the error.
std::string last_service(Project& project, const std::string& text, const std::string& pointer) {
  if (const Status added = project.add_file(text, "f"); !added.ok()) return added.error().message;
  const auto stack = plan_stack(project);
  if (!stack.ok()) return stack.error().message;
  return value_at(specs::objects_of(*stack).back().spec, pointer.c_str()).dump();
}

std::string translated(const std::string& keys, const std::string& pointer) {
  Project project{"s", "/My Project", {}, {}, {}};
  return last_service(project,
                      "services:\n  db: {image: d, links: ['web:www'], network_mode: none}\n"
                      "  web: {" +
                          keys + "}",
                      pointer);
}

std::string page_of_keys() {
  std::string page =
      "# Keys of Compose files\n\n"
      "`tests/unit/cli/compose_keys_test.cpp` makes this page from the table that `stack deploy` "
      "uses.\nA *translated* key becomes the nearest setting of a service. An *ignored* key causes "
      "a warning.\nA *refused* key, like an unknown one, is an error. Keys that begin with `x-` "
      "are free.\n[Compose files](../run/compose.md) describes the translations.\n";
  constexpr const char* kWords[] = {"supported", "translated", "ignored", "refused"};
  std::string section = "?";
  for (const KeyGroup& group : key_groups()) {
    if (std::exchange(section, group.section) != group.section) {
      page += "\n## " + (section.empty() ? "Top level" : "`" + section + "`") +
              "\n\n| Keys | In a stack | Note |\n|---|---|---|\n";
    }
    std::vector<std::string> keys;
    for (const std::string_view key : split_nonempty(group.keys, ' '))
      keys.push_back("`" + std::string(cut_at(key, '*').first) + "`");
    page += "| " + joined_with(keys, ", ") + " | " + kWords[static_cast<int>(group.support)] +
            " | " + group.note + " |\n";
  }
  return page;
}

TEST_CASE("docs/guide/reference/compose-keys.md is current") {
  constexpr const char* kPage = "docs/guide/reference/compose-keys.md";
  if (std::getenv("ES_REWRITE") != nullptr) std::ofstream(kPage) << page_of_keys();
  std::stringstream stored;
  stored << std::ifstream(kPage).rdbuf();
  CHECK_MESSAGE(stored.str() == page_of_keys(), "the page differs; ES_REWRITE=1 updates it");
}

TEST_CASE("an ignored key warns, a refused key fails, and no value of a key crashes") {
  for (const KeyGroup& group : key_groups()) {
    if (std::string_view(group.section) != "services") continue;
    for (const std::string_view word : split_nonempty(group.keys, ' ')) {
      const std::string key(cut_at(word, '*').first);
      CAPTURE(key);
      for (const char* shape : {"a", "''", "[a]", "[~]", "[[a]]", "[{}]", "{a: {b: []}}"}) {
        Project project{"s", "/none", {}, {}, {}};
        const std::string result =
            last_service(project, "services: {web: {image: a, " + key + ": " + shape + "}}", "");
        const bool is_refused =
            group.support == Support::kRefused && std::string_view(shape) != "''";
        CHECK((result.find("do not allow") != result.npos) == is_refused);
        if (group.support == Support::kIgnored) CHECK(project.warnings.size() == 1);
      }
    }
  }
}

TEST_CASE("keys become container labels") {
  struct Case {
    const char* keys;
    const char* label;
    const char* expected;
  };
  for (const Case& one : {
           Case{"devices: ['/dev/a:/dev/b:r', {source: /dev/c, permissions: rw}, v.com/c=n]",
                "devices", R"("/dev/a:/dev/b:r,/dev/c:rw,v.com/c=n")"},
           Case{"device_cgroup_rules: ['c 189:* rwm']", "device-cgroup-rules", R"("c 189:* rwm")"},
           Case{"group_add: [dialout, 20, gpio]", "group-add", R"("dialout,gpio")"},
           Case{"privileged: yes", "privileged", R"("true")"},
           Case{"privileged: false", "privileged", "null"},
           Case{"pid: host", "pid", R"("host")"},
           Case{"ipc: host", "ipc", R"("host")"},
           Case{"shm_size: 1gb", "shm-size", R"("1gb")"},
           Case{"mem_limit: 1g, memswap_limit: 2g", "memswap-limit", R"("2g")"},
           Case{"deploy: {resources: {limits: {memory: 1g}}}, memswap_limit: -1", "memswap-limit",
                R"("-1")"},
           Case{"mem_limit: 1g, memswap_limit: 1024m", "memswap-limit", "null"},
           Case{"memswap_limit: 2g", "memswap-limit", "null"},
           Case{"security_opt: ['seccomp:unconfined']", "security-opt", R"("seccomp:unconfined")"},
       }) {
    CHECK(translated("image: a, " + std::string(one.keys),
                     "/TaskTemplate/ContainerSpec/Labels/edgeswarm." + std::string(one.label)) ==
          one.expected);
  }
}

TEST_CASE("keys become other settings of the task") {
  struct Case {
    const char* keys;
    const char* pointer;
    const char* expected;
  };
  for (const Case& one : {
           Case{"mem_limit: 1k", "/Resources/Limits/MemoryBytes", "1024"},
           Case{"mem_reservation: 2k", "/Resources/Reservations/MemoryBytes", "2048"},
           Case{"cpus: 0.5", "/Resources/Limits/NanoCPUs", "500000000"},
           Case{"cpu_quota: 25000", "/Resources/Limits/NanoCPUs", "250000000"},
           Case{"deploy: {restart_policy: {condition: always, delay: 1s}}",
                "/RestartPolicy/Condition", R"("any")"},
           Case{"deploy: {restart_policy: {condition: 'no'}}", "/RestartPolicy/Condition",
                R"("none")"},
           Case{"runtime: runc, volumes_from: [], uts: '', tmpfs: '', dns: '', environment: ['']",
                "/ContainerSpec/DNSConfig", "null"},
           Case{"extra_hosts: {a: [10.0.0.1, '::1']}", "/ContainerSpec/Hosts",
                R"(["10.0.0.1 a","::1 a"])"},
           Case{"pids_limit: -1", "/Resources", "null"},
           Case{"ipc: host, shm_size: 1m", "/ContainerSpec/Labels/edgeswarm.shm-size", "null"},
           Case{"restart: 'no'", "/RestartPolicy/Condition", R"("none")"},
           Case{"container_name: site", "/Networks/0/Aliases", R"(["web","site","www"])"},
           Case{"network_mode: host, ports: [80]", "/Networks", R"([{"Target":"host"}])"},
           Case{"network_mode: 'service:db'", "/Networks/0/Target", R"("none")"},
           Case{"network_mode: bridge", "/Networks/0/Target", R"("s_default")"},
           Case{"tmpfs: '/run:exec,size=1m'",
                "/ContainerSpec/Mounts/0/VolumeOptions/DriverConfig/Options/o",
                R"("nosuid,nodev,size=1m")"},
           Case{"labels: {io.balena.features.dbus: 1}", "/ContainerSpec/Mounts/0/Target",
                R"("/host/run/dbus")"},
           Case{"labels: {io.balena.features.balena-socket: 1}", "/ContainerSpec/Env/0",
                R"("DOCKER_HOST=unix:///var/run/balena-engine.sock")"},
           Case{"environment: ['A={{ value }} {{.Task.Slot}}']", "/ContainerSpec/Env/0",
                R"("A={{\"{{\"}} value }} {{.Task.Slot}}")"},
           Case{"env_file: [{path: none, required: false}]", "/ContainerSpec/Env", "null"},
       }) {
    CHECK(translated("image: a, " + std::string(one.keys),
                     "/TaskTemplate" + std::string(one.pointer)) == one.expected);
  }
  const std::string binds =
      "image: a, volumes: ['/a:/a', '/b:/b:ro', '/run/dbus:/c', '/run/d:/d', '/run/media/e:/e']";
  const std::string label = "/TaskTemplate/ContainerSpec/Labels/edgeswarm.create-host-paths";
  CHECK(translated(binds + "}\nx-edgeswarm: {defaults: swarm", label) == "null");
  CHECK(translated(binds, label) == R"("/a,/b,/run/d")");
  CHECK(translated("build: .", "/BuiltImages") ==
        R"(["s-web:latest","myproject-web:latest","s_web:latest","myproject_web:latest"])");
}

TEST_CASE("empty files, empty driver options and unused configs ask for nothing") {
  Project project{"s", "/none", {}, {}, {}};
  CHECK(project.add_file("# nothing", "f").ok());
  CHECK(last_service(project,
                     "services: {web: {image: a, volumes: ['data:/data']}}\n"
                     "volumes: {data: {driver_opts: {type: '', o: '', device: ''}}}\n"
                     "configs: {unused: {file: absent}}",
                     "/TaskTemplate/ContainerSpec/Mounts/0/VolumeOptions/DriverConfig") == "null");
}

TEST_CASE("in a file for Compose 1, the last of repeated keys counts, with a warning") {
  Project project{"s", "/project", {}, {}, {}};
  CHECK(last_service(project, "version: '2'\nservices: {web: {image: a, user: b, user: c}}",
                     "/TaskTemplate/ContainerSpec/User") == R"("c")");
  CHECK(project.warnings.size() == 1);
}

TEST_CASE("what cannot be translated is refused at its key") {
  for (const auto& [keys, expected] :
       {std::pair("devices: [ttyUSB0]", "services.web.devices: write a device as"),
        {"pid: 'service:db'", "services.web.pid: use host"},
        {"network_mode: 'container:x'", "is not in the stack"},
        {"network_mode: 'service:x'", "is not in the stack"},
        {"network_mode: 'service:web'", "has no network of its own"},
        {"network_mode: lan", "must be host, none, bridge or service:NAME"},
        {"network_mode: host, networks: [default]", "cannot also have the key networks"},
        {"extends: web", "this is a cycle"},
        {"extends: other", "no service \"other\""},
        {"env_file: none", "services.web.env_file: "}}) {
    const std::string error = translated("image: a, " + std::string(keys), "");
    CHECK_MESSAGE(error.find(expected) != error.npos, error);
  }
}

TEST_CASE("profiles select services") {
  const std::string text = "services: {a: {image: a}, b: {image: b, profiles: [x, y]}}";
  for (const auto& [enabled, last] :
       {std::pair("", R"("s_a")"), {"z", R"("s_a")"}, {"z,y", R"("s_b")"}, {"*", R"("s_b")"}}) {
    Project project{"s", "/", {{"COMPOSE_PROFILES", enabled}}, {}, {}};
    CHECK(last_service(project, text, "/Name") == last);
  }
}

TEST_CASE("a file of variables has quotes, comments and references") {
  Variables parsed;
  std::vector<std::string> warnings;
  const char* const text =
      "# a=1\nexport A=\"a b\" # c\r\nB=${V}x # c\nC='$V'\nD=\"x\\ny\\\"\\$V\"\nE: e\nF=a#b\n"
      "G=$A\nH=\"1\n2\"\nI=\nV\nW";
  REQUIRE(parse_dotenv(text, "f", {{"V", "v"}}, parsed, warnings).ok());
  const Variables expected{{"A", "a b"}, {"B", "vx"},  {"C", "$V"},  {"D", "x\ny\"$V"},
                           {"E", "e"},   {"F", "a#b"}, {"G", "a b"}, {"H", "1\n2"},
                           {"I", ""},    {"V", "v"}};
  CHECK(parsed == expected);
  CHECK(parse_dotenv("\nA='b", "f", {}, parsed, warnings).error().message ==
        "f:2: a closing quote is missing");
}

TEST_CASE("included and extended files have their own directories") {
  std::string directory = std::filesystem::temp_directory_path() / "compose-XXXXXX";
  REQUIRE(mkdtemp(directory.data()) != nullptr);
  std::filesystem::create_directory(directory + "/sub");
  std::ofstream(directory + "/sub/.env") << "V=inner\nW=w\n";
  std::ofstream(directory + "/sub/in.yaml") << "services: {in: {image: $V$W, volumes: [./d:/d]}}";
  std::ofstream(directory + "/sub/loop.yaml") << "include: [loop.yaml]";
  std::ofstream(directory + "/sub/base.yaml")
      << "services: {b: {image: b, env_file: .env, devices: ['/dev/a:/dev/x'], user: u, dns: a}}";
  Project project{"s", directory, {{"V", "outer"}}, {}, {}};
  REQUIRE(project
              .add_file("include: [sub/in.yaml]\nservices: {web: {extends: {file: sub/base.yaml, "
                        "service: b}, devices: ['/dev/b:/dev/x'], user: !reset ~, dns: [b]}}",
                        "f")
              .ok());
  const Value& services = project.document["services"];
  CHECK(services["in.image"].text == "outerw");
  CHECK(services["in.volumes"].children.at(0).text == "./sub/./d:/d");
  CHECK(services["web.env_file"].children.at(0).text == "./sub/.env");
  CHECK(services["web.devices"].children.at(0).text == "/dev/b:/dev/x");
  CHECK(services["web.dns"].children.size() == 2);
  CHECK(services["web"].find("user") == nullptr);
  CHECK(last_service(project, "include: [sub/loop.yaml]", "").ends_with("16 levels deep"));
  std::filesystem::remove_all(directory);
}

}  // namespace

}  // namespace es::client::compose
