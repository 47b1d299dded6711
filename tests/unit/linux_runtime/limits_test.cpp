// Limits and reservations, enforced by the kernel.

#include "platform/linux/cgroup/limits.h"
#include "doctest/doctest.h"
#include "platform/linux/os/file.h"
#include "tests/unit/linux_runtime/sandbox.h"

namespace es::runtime {

namespace {

const cgroup::Host& host() {
  static const cgroup::Host found = cgroup::detect();
  return found;
}

// Reads a file of the task's cgroup.
std::string control(const Sandbox& sandbox, TaskId task, const char* controller, const char* file) {
  const auto mount = host().controllers.find(controller);
  if (mount == host().controllers.end()) return "no controller";
  const std::string parent = mount->second + sandbox.options().cgroup_parent + "/";
  std::string text =
      os::read_small_file(parent + task.to_string() + "/" + file).value_or("no file");
  while (!text.empty() && text.back() == '\n') text.pop_back();
  return text;
}

// Usually `bytes`. But Linux 7.3 ignores what is written to this file of cgroup v1.
std::string soft_limit_after_writing(const Sandbox& sandbox, TaskId task, int64_t bytes) {
  const char* const file = "memory.soft_limit_in_bytes";
  REQUIRE(os::write_small_file(host().controllers.at("memory") + sandbox.options().cgroup_parent +
                                   "/" + task.to_string() + "/" + file,
                               std::to_string(bytes))
              .ok());
  return control(sandbox, task, "memory", file);
}

int64_t cpu_time_ns(const Sandbox& sandbox, TaskId task) {
  if (host().layout != cgroup::Layout::kV2)
    return std::stoll(control(sandbox, task, "cpuacct", "cpuacct.usage"));
  const std::string key = "usage_usec ";
  const std::string text = control(sandbox, task, "cpu", "cpu.stat");
  return std::stoll(text.substr(text.find(key) + key.size())) * 1'000;
}

ES_CONTAINER_TEST("a task that exceeds its memory limit is killed and reported as out of memory") {
  Sandbox sandbox;
  auto config = sandbox.script("exec dd if=/dev/zero of=/dev/null bs=64M count=1");
  config.resources.limits.memory_bytes = 16 << 20;
  sandbox.run(config);
  REQUIRE(sandbox.exited(config.task));
  CHECK(sandbox.exited(config.task)->exit_code == 137);
  CHECK(sandbox.exited(config.task)->signal == 9);
  CHECK(sandbox.exited(config.task)->oom_killed);
  CHECK_FALSE(sandbox.exited(config.task)->stayed_within_limit);
}

ES_CONTAINER_TEST(
    "if only a child process is killed for memory, the task does not count as out of memory") {
  Sandbox sandbox;
  auto config = sandbox.script("dd if=/dev/zero of=/dev/null bs=64M count=1; echo $?; exit 0");
  config.resources.limits.memory_bytes = 16 << 20;
  CHECK(sandbox.run(config).find("137\n") != std::string::npos);
  REQUIRE(sandbox.exited(config.task));
  CHECK(sandbox.exited(config.task)->exit_code == 0);
  CHECK_FALSE(sandbox.exited(config.task)->oom_killed);
}

ES_CONTAINER_TEST("a task within its limits runs beside its neighbours") {
  Sandbox sandbox;
  auto config =
      sandbox.script("dd if=/dev/zero of=/dev/null bs=4M count=4 2>/dev/null && echo well");
  config.resources.limits.memory_bytes = 16 << 20;
  CHECK(sandbox.run(config) == "well\n");
  REQUIRE(sandbox.exited(config.task));
  CHECK(sandbox.exited(config.task)->stayed_within_limit == (host().layout == cgroup::Layout::kV2));
}

ES_CONTAINER_TEST("a fork bomb stops at the process limit") {
  Sandbox sandbox;
  // The subshell ends when it cannot fork
  auto config = sandbox.script(
      "(i=0; while [ $i -lt 40 ]; do sleep 1000 & i=$((i+1)); done); exec sleep 1000");
  config.resources.limits.pids = 20;
  sandbox.runtime().start(config);
  REQUIRE(sandbox.wait_until(
      [&] { return sandbox.output(config.task).find("fork") != std::string::npos; }));
  CHECK(control(sandbox, config.task, "pids", "pids.max") == "20");
  auto usual = sandbox.script("exec sleep 1000");
  sandbox.runtime().start(usual);
  REQUIRE(sandbox.wait_until([&] { return sandbox.started(usual.task) != nullptr; }));
  const int64_t max_threads =
      std::stoll(os::read_small_file("/proc/sys/kernel/threads-max").value());
  CHECK(control(sandbox, usual.task, "pids", "pids.max") ==
        std::to_string(cgroup::max_default_pids(max_threads)));
}

ES_CONTAINER_TEST("reservations and limits are set in the cgroup") {
  Sandbox sandbox;
  auto config = sandbox.script("exec sleep 1000");
  config.resources.limits = {500'000'000, 64 << 20, 50, {}};
  config.resources.reservations = {250'000'000, 32 << 20, 0, {}};
  sandbox.runtime().start(config);
  REQUIRE(sandbox.wait_until([&] { return sandbox.started(config.task) != nullptr; }));
  sandbox.runtime().cgroups().share_cpu({{config.task.to_string(), 250'000'000}});
  if (host().layout == cgroup::Layout::kV2) {
    CHECK(control(sandbox, config.task, "memory", "memory.max") == std::to_string(64 << 20));
    CHECK(control(sandbox, config.task, "memory", "memory.min") == std::to_string(32 << 20));
    CHECK(control(sandbox, config.task, "cpu", "cpu.max") == "50000 100000");
    CHECK(std::stoi(control(sandbox, config.task, "cpu", "cpu.weight")) > 100);
  } else {
    CHECK(control(sandbox, config.task, "memory", "memory.limit_in_bytes") ==
          std::to_string(64 << 20));
    const std::string reserved =
        control(sandbox, config.task, "memory", "memory.soft_limit_in_bytes");
    CHECK(reserved == soft_limit_after_writing(sandbox, config.task, 32 << 20));
    CHECK(control(sandbox, config.task, "cpu", "cpu.cfs_quota_us") == "50000");
    CHECK(std::stoi(control(sandbox, config.task, "cpu", "cpu.shares")) > 1024);
  }
}

// OpenJDK 8 takes exactly these values for "no weight" (cpu_shares() in HotSpot's cgroup code).
ES_CONTAINER_TEST("a task without a CPU reservation has the kernel's default weight") {
  Sandbox sandbox;
  const auto config = sandbox.script("exec sleep 1000");
  sandbox.runtime().start(config);
  REQUIRE(sandbox.wait_until([&] { return sandbox.started(config.task) != nullptr; }));
  const bool is_v2 = host().layout == cgroup::Layout::kV2;
  CHECK(control(sandbox, config.task, "cpu", is_v2 ? "cpu.weight" : "cpu.shares") ==
        (is_v2 ? "100" : "1024"));
}

ES_CONTAINER_TEST("a busy task is held at its CPU limit") {
  Sandbox sandbox;
  auto config = sandbox.script("exec yes > /dev/null");
  // The limit must be below the share that a busy machine leaves, or it is never reached.
  config.resources.limits.cpu_nano = 20'000'000;
  sandbox.runtime().start(config);
  const char* controller = "cpu";
  REQUIRE(sandbox.wait_until([&] {
    return control(sandbox, config.task, controller, "cpu.stat").find("nr_throttled 0") ==
               std::string::npos &&
           sandbox.started(config.task) != nullptr;
  }));
  // Whatever else the machine does, the container uses at most 2 % of a core, plus a few ticks.
  const uint64_t begin = uv_hrtime();
  const int64_t used_before = cpu_time_ns(sandbox, config.task);
  sandbox.wait_until([&] { return uv_hrtime() - begin > 500'000'000; });
  const int64_t used = cpu_time_ns(sandbox, config.task) - used_before;
  const auto elapsed = static_cast<int64_t>(uv_hrtime() - begin);
  CHECK(used <= elapsed / 50 + 25'000'000);
}

}  // namespace

}  // namespace es::runtime
