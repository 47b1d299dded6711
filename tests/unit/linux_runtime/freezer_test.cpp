// The freezer with the real shim, in each version of cgroups that this machine has.

#include "platform/linux/runtime/freezer.h"

#include <signal.h>
#include <sys/wait.h>

#include "platform/linux/os/file.h"
#include "platform/linux/runtime/child_process.h"
#include "platform/linux/runtime/shim_program.h"
#include "tests/unit/linux_layers/temp_dir.h"
#include "tests/unit/linux_runtime/sandbox.h"

namespace es::runtime {

namespace {

// A process in the cgroup of a task that mounts the volumes "a" and "b".
struct FrozenProcess {
  explicit FrozenProcess(const cgroup::Host& host)
      : tree(host, "/edgeswarm-freezer-test-" + std::to_string(getpid())) {
    const std::string file = tree.freezer_file(task.to_string());
    cgroup = file.substr(0, file.rfind('/'));
    std::filesystem::create_directories(cgroup);
    REQUIRE(os::write_small_file(cgroup + "/cgroup.procs", std::to_string(pid)).ok());
    volumes.adopt(task, {"a", "b"});
  }
  ~FrozenProcess() {
    tree.thaw(task.to_string());
    kill(pid, SIGKILL);
    waitpid(pid, nullptr, 0);
    rmdir(cgroup.c_str());
    rmdir(cgroup.substr(0, cgroup.rfind('/')).c_str());
  }

  uint64_t freeze(const char* volume, Duration timeout) {
    result.reset();
    return freezer->freeze({volume}, timeout, [this](Result<Instant> done) { result = done; });
  }
  bool await(const std::function<bool()>& condition, Duration limit = seconds(10)) {
    for (const Instant end = loop.now() + limit; !condition() && loop.now() < end;)
      loop.run_until(loop.now() + milliseconds(5), condition);
    return condition();
  }
  bool await_result() {
    return await([&] { return result.has_value(); }) && result->ok();
  }
  bool is_frozen() const { return tree.is_frozen(task.to_string()); }

  const TaskId task{{0, 1}};
  loop::Loop loop;  // first: the shim must not get a descriptor that is passed to it
  const layers::TempDir directory;
  const ShimProgram shim = ShimProgram::make(embedded_shim(), directory.path()).value();
  const int pid = spawn_child("/bin/sleep", {"sleep", "600"}, {}).value();
  cgroup::Tree tree;
  std::string cgroup;
  volumes::LocalVolumes volumes{loop, directory.path() + "/volumes", Logger()};
  Freezer::ContainerState state = Freezer::ContainerState::kRunning;
  std::optional<Result<Instant>> result;
  std::optional<Freezer> freezer{Freezer::Ports{loop, tree, shim.path(), volumes,
                                                [this](TaskId) { return state; }, [](TaskId) {}}};
};

void check_freezer(const cgroup::Host& host) {
  FrozenProcess one(host);
  const auto is_thawed = [&] { return !one.is_frozen(); };
  one.state = Freezer::ContainerState::kStarting;
  const uint64_t first = one.freeze("a", hours(1));
  CHECK(!one.await([&] { return one.result.has_value(); }, milliseconds(30)));
  one.state = Freezer::ContainerState::kRunning;
  REQUIRE(one.await_result());
  CHECK(one.is_frozen());

  // A second freeze of the task, and a health check, wait for the thaw.
  bool has_probed = false;
  CHECK(one.freezer->defer(one.task, [&] { has_probed = !one.is_frozen(); }));
  const uint64_t second = one.freeze("b", hours(1));
  CHECK(!one.await([&] { return one.result.has_value(); }, milliseconds(30)));
  CHECK(one.freezer->thaw(first).ok());
  REQUIRE(one.await_result());
  CHECK(has_probed);
  one.freezer->volume_opened("b");
  CHECK(one.freezer->thaw(second).error().code == Errc::kConflict);
  CHECK(one.await(is_thawed));

  const uint64_t expiring = one.freeze("a", milliseconds(200));
  one.await_result();
  CHECK(one.await(is_thawed));
  CHECK(one.freezer->thaw(expiring).error().code == Errc::kTimeout);

  const uint64_t unused = one.freeze("c", {});
  REQUIRE(one.await_result());
  CHECK(**one.result == kNever);
  CHECK(one.freezer->thaw(unused).ok());

  one.freeze("a", hours(1));
  REQUIRE(one.await_result());
  one.freezer.reset();
  CHECK(one.await(is_thawed));
}

}  // namespace

TEST_CASE("tasks are frozen and thawed with cgroup v1") {
  const cgroup::Host host = cgroup::detect();
  if (!layers::is_root() || skipped_unless(host.has("freezer"), "needs cgroup v1")) return;
  check_freezer(host);
}

TEST_CASE("tasks are frozen and thawed with cgroup v2") {
  cgroup::Host host = cgroup::detect();
  if (!layers::is_root() || skipped_unless(!host.unified.empty(), "needs cgroup v2")) return;
  host.layout = cgroup::Layout::kV2;
  check_freezer(host);
}

}  // namespace es::runtime
