// The parts of an OCI bundle: JSON, capabilities, signals, OCI runtimes, records.

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "core/model/signal_name.h"
#include "doctest/doctest.h"
#include "platform/linux/runtime/bundle.h"
#include "platform/linux/runtime/capabilities.h"
#include "platform/linux/runtime/oci_config.h"
#include "platform/linux/runtime/oci_runtime.h"
#include "platform/linux/runtime/seccomp_cache.h"
#include "platform/linux/runtime/task_records.h"
#include "tests/unit/skip.h"

namespace es::runtime {

namespace {

constexpr uint64_t kAll = (uint64_t{1} << 41) - 1;

TEST_CASE("capabilities: Docker's defaults, added and dropped") {
  const auto resolve = [](const std::vector<std::string>& add, const std::vector<std::string>& drop,
                          uint64_t bounding = kAll) {
    const auto result = resolve_capabilities(add, drop, bounding);
    if (!result.ok()) return result.error().message;
    std::string text = std::to_string(result->size());
    for (const std::string& name : *result) {
      if (result->size() < 5) text += " " + name;
    }
    return text;
  };
  CHECK(resolve({}, {}) == "14");
  CHECK(resolve({"NET_ADMIN"}, {}) == "15");
  CHECK(resolve({"cap_kill"}, {}) == "14");
  CHECK(resolve({}, {"CAP_KILL", "mknod"}) == "12");
  CHECK(resolve({}, {"ALL"}) == "0");
  CHECK(resolve({"NET_ADMIN", "CHOWN"}, {"all"}) == "2 CAP_CHOWN CAP_NET_ADMIN");
  CHECK(resolve({"ALL"}, {}) == "41");
  CHECK(resolve({"ALL"}, {"SYS_ADMIN"}) == "40");
  CHECK(resolve({"ALL"}, {}, kAll & ~(uint64_t{1} << 24)) == "40");
  CHECK(resolve({"SYS_RESOURCE"}, {}, kAll & ~(uint64_t{1} << 24)) ==
        "capability SYS_RESOURCE is not available on this machine");
  CHECK(resolve({"FLY"}, {}) == "unknown capability: \"FLY\"");
  CHECK(resolve({}, {""}) == "unknown capability: \"\"");
}

TEST_CASE("signals by name and number") {
  struct Case {
    const char* name;
    int number;  // 0: refused
  };
  const Case cases[] = {{"", 15},        {"SIGTERM", 15},     {"TERM", 15}, {"sigint", 2},
                        {"9", 9},        {"64", 64},          {"USR1", 10}, {"SIGRTMIN", 34},
                        {"RTMIN+3", 37}, {"SIGRTMIN+30", 64}, {"0", 0},     {"65", 0},
                        {"-1", 0},       {"SIGRTMIN+31", 0},  {"SIG", 0},   {"SIGWHAT", 0},
                        {"15x", 0},      {"RTMIN+", 0}};
  for (const Case& one : cases) {
    CAPTURE(one.name);
    CHECK(signal_number(one.name).value_or(0) == one.number);
  }
}

TEST_CASE("an OCI runtime's last output becomes one error message") {
  CHECK(parse_runtime_error("executable file `x` not found in $PATH \n") ==
        "executable file `x` not found in $PATH");
  CHECK(parse_runtime_error(
            "time=\"2024\" level=warning msg=\"w\" time=\"2024\" level=error msg=\"exec: "
            "\\\"x\\\": not found\" ") == "exec: \"x\": not found");
  CHECK(parse_runtime_error("msg=\"cut off").starts_with("cut off"));
  CHECK(parse_runtime_error("").empty());
}

TEST_CASE("a directory is not an OCI runtime") { CHECK_FALSE(find_oci_runtime("/tmp").ok()); }

TEST_CASE("an OCI runtime's version") {
  CHECK(parse_version("crun version 1.8.1\ncommit: f8a096b\nspec: 1.0.0\n") == "1.8.1");
  CHECK(parse_version("runc version 1.1.5+ds1") == "1.1.5+ds1");
  CHECK(parse_version("usage: engine\n version 3") == "");
  CHECK(query_version({OciRuntime::Kind::kCrun, "/bin/false"}) == "");
  CHECK(query_version({OciRuntime::Kind::kCrun, "/does/not/exist"}) == "");
  const auto oci_runtime = find_oci_runtime("");
  if (skipped_unless(oci_runtime.ok(), "there is no crun and no runc on this machine")) return;
  CHECK_FALSE(query_version(*oci_runtime).empty());
}

// crun 1.21 of Debian 13 creates its state directory for --version, too. If it cannot, it prints
// "Failed to get state directory" and no version. tests/packager runs the real one without root.
TEST_CASE("the version is known to a user who cannot create the runtime's state directory") {
  char name[] = "/tmp/edgeswarm-crun-XXXXXX";
  const std::string crun = std::string(mkdtemp(name)) + "/crun";
  std::ofstream(crun) << "#!/bin/sh\n[ $1 = --root ] && [ -d $2 ] && echo crun version 1.21\n";
  std::filesystem::permissions(crun, std::filesystem::perms::owner_all);
  CHECK(query_version({OciRuntime::Kind::kCrun, crun}) == "1.21");
  std::filesystem::remove_all(name);
}

TEST_CASE("an OCI runtime is found, or its absence explained") {
  CHECK_FALSE(find_oci_runtime("relative/crun").ok());
  CHECK(find_oci_runtime("/does/not/exist/crun").error().message ==
        "no container runtime at /does/not/exist/crun");
  REQUIRE(find_oci_runtime("/bin/sh").ok());
  CHECK(find_oci_runtime("/bin/sh")->kind == OciRuntime::Kind::kCrun);
}

TEST_CASE("records: lines, strange lines, and the way to stop a task") {
  const auto lines = parse_record("code 1\nempty \nnospace\nreason two words\ncode 2\n\nlast x");
  CHECK(lines.size() == 4);
  CHECK(lines.at("code") == "1");
  CHECK(lines.at("reason") == "two words");
  CHECK(lines.at("last") == "x");
  const StopRecord stop = parse_stop(write_stop({10, milliseconds(1500)}));
  CHECK(stop.signal == 10);
  CHECK(stop.grace_period == milliseconds(1500));
  CHECK(parse_stop("").signal == 15);
  CHECK(parse_stop("signal 99\ngrace_period_ns -5\n").signal == 15);
  CHECK(parse_stop("signal 99\ngrace_period_ns -5\n").grace_period == seconds(0));
}

TEST_CASE("privileges that are missing are named") {
  CHECK(check_privileges("CapEff:\t000001ffffffffff\n").ok());
  CHECK(check_privileges("CapEff:\t0000000000000022\n").error().message ==
        "cannot run containers without CAP_SYS_ADMIN: start the daemon as root");
  CHECK_FALSE(check_privileges("").ok());
}

ports::ContainerConfig small_config() {
  ports::ContainerConfig config;
  config.rootfs = "/rootfs";
  config.args = {"/bin/true"};
  return config;
}

BundleInfo sample_info() {
  BundleInfo result;
  result.directory = "/run/t";
  result.machine = "aarch64";
  result.cgroup_path = "/edgeswarm/t";
  return result;
}

TEST_CASE("limits and reservations for cgroup v1 and v2") {
  auto config = small_config();
  config.resources.limits = {1'500'000'000, 64 << 20, 0, {}};
  config.resources.reservations = {250'000'000, 32 << 20, 0, {}};
  const auto has = [](const std::string& text, const char* part) {
    return text.find(part) != std::string::npos;
  };
  const std::string v1 = write_oci_config(config, sample_info()).value().json;
  CHECK(has(v1, "\"memory\":{\"limit\":67108864,\"swap\":67108864,\"reservation\":33554432}"));
  CHECK(has(v1, "\"cpu\":{\"period\":100000,\"quota\":150000}"));
  CHECK(has(v1, "\"pids\":{\"limit\":4096}"));
  CHECK_FALSE(has(v1, "unified"));
  CHECK(has(v1, "SCMP_ARCH_AARCH64"));

  BundleInfo v2_info = sample_info();
  v2_info.cgroup_v2 = true;
  const std::string v2 = write_oci_config(config, v2_info).value().json;
  CHECK(has(v2, "\"memory\":{\"limit\":67108864,\"swap\":67108864}"));
  CHECK(has(v2, "\"cpu\":{\"period\":100000,\"quota\":150000}"));
  CHECK(has(v2,
            "\"unified\":{\"memory.low\":\"33554432\",\"memory.min\":"
            "\"33554432\"}"));
  CHECK(has(v2, "{\"type\":\"cgroup\"}"));

  config.settings.memory_and_swap_bytes = 100 << 20;
  CHECK(write_oci_config(config, v2_info).value().json == v2);  // the swap is on a card
  v2_info.may_swap = true;
  CHECK(has(write_oci_config(config, v2_info).value().json, "\"swap\":104857600}"));
  config.settings.memory_and_swap_bytes = -1;
  CHECK(has(write_oci_config(config, v2_info).value().json, "\"swap\":-1}"));

  BundleInfo bare = sample_info();  // as on a Raspberry Pi with its default boot options
  bare.memory_controller = bare.cpu_controller = bare.pids_controller = false;
  const std::string none = write_oci_config(config, bare).value().json;
  for (const char* part : {"\"memory\"", "\"cpu\"", "\"pids\""}) CHECK_FALSE(has(none, part));
}

TEST_CASE("how the runtimes express \"no limit\"") {
  auto config = small_config();
  config.ulimits = {{"memlock", 1024, -1}};
  config.resources.limits.pids = int64_t{1} << 40;  // more than the kernel accepts
  const std::string written = write_oci_config(config, sample_info()).value().json;
  CHECK(written.find("{\"type\":\"RLIMIT_MEMLOCK\",\"hard\":18446744073709551615,\"soft\":1024}") !=
        written.npos);
  CHECK(written.find("\"pids\":{\"limit\":-1}") != written.npos);
}

TEST_CASE("a limit of the service replaces the default, however it is spelled") {
  auto config = small_config();
  config.ulimits = {{"NOFILE", 1, 2}};
  BundleInfo machine = sample_info();
  machine.default_ulimits = {{"core", 3, 4}, {"nofile", 5, 6}};
  const std::string written = write_oci_config(config, machine).value().json;
  CHECK(written.find(R"([{"type":"RLIMIT_NOFILE","hard":2,"soft":1},)"
                     R"({"type":"RLIMIT_CORE","hard":4,"soft":3}])") != written.npos);
}

TEST_CASE("the network is none, the node's, or a prepared one") {
  auto config = small_config();
  const auto has_network = [](const std::string& text) {
    return text.find("{\"type\":\"network\"") != std::string::npos;
  };
  CHECK(has_network(write_oci_config(config, sample_info()).value().json));
  config.network = ports::NetworkMode::kHost;
  CHECK_FALSE(has_network(write_oci_config(config, sample_info()).value().json));
  BundleInfo prepared = sample_info();
  prepared.network_namespace = "/run/netns/t";
  CHECK(write_oci_config(config, prepared)
            ->json.find("{\"type\":\"network\",\"path\":\"/run/netns/t\"}") != std::string::npos);
}

TEST_CASE("default sysctls are never set in the node's network") {
  auto config = small_config();
  BundleInfo machine = sample_info();
  machine.default_network_sysctls = {{"net.a", "1"}};
  const auto has_default = [&] {
    return write_oci_config(config, machine).value().json.find("net.a") != std::string::npos;
  };
  CHECK(has_default());
  config.network = ports::NetworkMode::kHost;
  CHECK_FALSE(has_default());
  config.network = ports::NetworkMode::kOwn;
  machine.network_namespace = "/run/netns/t";
  CHECK(has_default());
}

TEST_CASE("default sysctls are left out if the kernel would refuse them") {
  char name[] = "/tmp/edgeswarm-proc-XXXXXX";
  const std::string proc = mkdtemp(name);
  for (const char* directory : {"/sys/net/ipv4", "/self"})
    std::filesystem::create_directories(proc + directory);
  CHECK(default_network_sysctls(proc).empty());
  for (const char* file : {"ip_unprivileged_port_start", "ping_group_range"})
    std::ofstream(proc + "/sys/net/ipv4/" + file) << "1\n";
  CHECK(default_network_sysctls(proc).size() == 2);
  std::ofstream(proc + "/self/gid_map") << "         0          0 4294967295\n";
  CHECK(default_network_sysctls(proc).size() == 2);
  std::ofstream(proc + "/self/gid_map") << "         0     100000      65536\n";
  CHECK(default_network_sysctls(proc) == Labels{{"net.ipv4.ip_unprivileged_port_start", "0"}});
  std::filesystem::remove_all(proc);
}

TEST_CASE("a read-only bind mount is recursive only if the kernel can do that") {
  auto config = small_config();
  config.mounts = {Mount{MountType::kBind, "/a", "/b", true}};
  BundleInfo machine = sample_info();
  for (const bool is_possible : {true, false}) {
    machine.recursive_read_only = is_possible;
    const OciConfig written = write_oci_config(config, machine).value();
    REQUIRE(written.bind_sources.size() == 1);
    const size_t offset = written.bind_sources[0].options_offset;
    CHECK(written.json.substr(0, offset).ends_with(R"(["rbind","rprivate","ro")"));
    CHECK((written.json.find("\"rro\"", offset) != std::string::npos) == is_possible);
  }
}

TEST_CASE("outer mounts come first, whatever the order in the service") {
  auto config = small_config();
  config.mounts = {Mount{MountType::kTmpfs, "", "/a/b/c"}, Mount{MountType::kTmpfs, "", "/a"}};
  const std::string text = write_oci_config(config, sample_info()).value().json;
  CHECK(text.find("\"destination\":\"/a\"") < text.find("\"destination\":\"/a/b/c\""));
}

}  // namespace

}  // namespace es::runtime
