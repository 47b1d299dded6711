// The kernel's units and the cgroup tree of tasks, with plain files and with this machine's own
// cgroups.

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

#include "doctest/doctest.h"
#include "platform/linux/cgroup/limits.h"
#include "platform/linux/cgroup/self_protection.h"
#include "platform/linux/cgroup/tree.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "tests/unit/linux_cgroup/directory.h"
#include "tests/unit/skip.h"

namespace es::cgroup {

namespace {

constexpr int64_t kHuge = INT64_MAX;

TEST_CASE("reservations and limits in the kernel's units") {
  CHECK(cpu_quota_us(1) == 1000);  // the kernel's minimum
  CHECK(cpu_quota_us(500'000'000) == 50'000);
  CHECK(cpu_quota_us(2 * kNanoPerCpu) == 200'000);
  CHECK(cpu_quota_us(kHuge) > 0);
  CHECK(max_default_pids(0) == 256);
  CHECK(max_default_pids(4096) == 1024);  // the value on a board with 512 MB
  CHECK(max_default_pids(1'000'000) == 4096);
}

Host unified(const Directory& root) {
  Host host;
  host.layout = Layout::kV2;
  host.unified = root.path;
  for (const char* name : {"cpu", "memory", "pids"}) host.controllers[name] = root.path;
  return host;
}

TEST_CASE("v2: controllers are enabled at every level") {
  const Directory root;
  for (const char* directory : {"", "a/", "a/b/"})
    root.write(std::string(directory) + "cgroup.subtree_control", "");
  Tree tree(unified(root), "/a/b");
  REQUIRE(tree.prepare(4).ok());
  for (const char* directory : {"", "a/", "a/b/"}) {
    CHECK(root.read(std::string(directory) + "cgroup.subtree_control").find("+pids") !=
          std::string::npos);
  }
  CHECK_FALSE(tree.swap_accounting());
  root.write("a/b/memory.swap.max", "max\n");
  CHECK(tree.swap_accounting());
  CHECK(tree.task_path("t") == "/a/b/t");
  CHECK(tree.oom_events_file("t") == root.path + "/a/b/t/memory.events");
  const std::string unreserved = root.path + "/a/b/unreserved/t/memory.events";
  root.write("a/b/unreserved/t/memory.events", "");
  CHECK(tree.oom_events_file("t") == unreserved);
}

TEST_CASE("tasks are weighed where they are, and the tree yields during a freeze") {
  const Directory root;
  root.write("cgroup.subtree_control", "");
  root.write("edgeswarm/cgroup.subtree_control", "");
  for (const std::string name :
       {"", "db/", "web/", "unreserved/", "unreserved/a/", "unreserved/b/"})
    root.write("edgeswarm/" + name + "cpu.weight", "");
  const auto take_weight = [&](const std::string& name) {
    const std::string file = "edgeswarm/" + name + "cpu.weight";
    std::string weight = root.read(file);
    root.write(file, "");
    return weight;
  };
  Tree tree(unified(root));
  REQUIRE(tree.prepare(1).ok());
  const std::map<std::string, int64_t> tasks{{"db", 700'000'000}, {"web", 0}, {"a", 0}, {"b", 0}};
  tree.share_cpu(tasks);
  CHECK(take_weight("db/") == "2900");
  CHECK(take_weight("web/") == "100");
  CHECK(take_weight("unreserved/") == "200");
  CHECK(take_weight("") == "800");
  tree.forget_cpu_weight("db");
  tree.share_cpu(tasks);
  CHECK(take_weight("db/") == "2900");
  CHECK(take_weight("web/").empty());
  tree.yield_cpu(true);
  CHECK(take_weight("") == "100");
  tree.yield_cpu(false);
  CHECK(take_weight("") == "800");
}

TEST_CASE("v2: controllers that cannot be enabled are named") {
  const Directory root;
  const Status status = Tree(unified(root), "/edgeswarm").prepare(1);
  REQUIRE_FALSE(status.ok());
  CHECK(status.error().message.find("cgroup.subtree_control") != std::string::npos);
}

TEST_CASE("v2: the parent guarantees the sum of the tasks' guarantees") {
  const Directory root;
  root.write("edgeswarm/memory.min", "0          ");
  root.write("edgeswarm/one/memory.min", "33554432\n");
  root.write("edgeswarm/two/memory.min", "1048576\n");
  root.write("edgeswarm/three/memory.current", "7\n");
  root.write("edgeswarm/unreserved/memory.min", "0          ");
  root.write("edgeswarm/unreserved/four/memory.min", "4096\n");
  Tree(unified(root)).update_parents();
  CHECK(std::stoll(root.read("edgeswarm/unreserved/memory.min")) == 4096);
  CHECK(std::stoll(root.read("edgeswarm/memory.min")) == 33554432 + 1048576 + 4096);
}

TEST_CASE("the daemon protects itself as far as it can, and reports the rest") {
  const Directory root;
  const Directory self;
  self.write("oom_score_adj", "0");
  self.write("cgroup", "0::/system.slice/edgeswarm.service\n");
  root.write("system.slice/memory.min", "0       ");
  root.write("system.slice/edgeswarm.service/memory.min", "99999999");
  CHECK(protect_daemon(unified(root), 16 << 20, self.path).empty());
  CHECK(std::stoll(root.read("system.slice/memory.min")) == 16 << 20);
  // a higher value stays
  CHECK(root.read("system.slice/edgeswarm.service/memory.min") == "99999999");
  CHECK(self.read("oom_score_adj") == "-900");

  const Directory nothing;
  nothing.write("cgroup", "0::/user.slice\n");
  const auto refused = protect_daemon(unified(root), 16 << 20, nothing.path);
  REQUIRE(refused.size() == 2);
  CHECK(refused[0].find("CAP_SYS_RESOURCE") != std::string::npos);
  CHECK(refused[1].find("/user.slice") != std::string::npos);
}

TEST_CASE("this machine's tree: a process is seen, killed, and its cgroup removed") {
  const Host host = detect();
  if (skipped_unless(geteuid() == 0 && host.has("pids"),
                     "needs root and the cgroup controller pids"))
    return;
  Tree tree(host, "/edgeswarm-cgroup-test-" + std::to_string(getpid()));
  REQUIRE(tree.prepare(1).ok());
  const pid_t child = fork();
  if (child == 0) {
    for (;;) pause();
  }
  for (const char* name : {"memory", "pids", "cpu"}) {
    if (!host.has(name)) continue;
    const std::string directory = host.controllers.find(name)->second + tree.task_path("t");
    REQUIRE(os::make_directories(directory, 0755).ok());
    CHECK(os::write_small_file(directory + "/cgroup.procs", std::to_string(child)).ok());
  }
  CHECK(tree.remove("t").error().code == Errc::kUnavailable);
  tree.kill("t");
  int status = 0;
  CHECK(waitpid(child, &status, 0) == child);
  CHECK(WTERMSIG(status) == SIGKILL);
  CHECK(tree.remove("t").ok());
  CHECK(tree.remove("t").ok());  // removing a missing cgroup succeeds
  CHECK(tree.remove("").ok());
}

}  // namespace

}  // namespace es::cgroup
