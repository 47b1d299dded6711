// Tasks outlive the daemon (CONTRIBUTING.md#principles): a daemon is killed in the middle of its
// work, and the next one takes over.

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>

#include "doctest/doctest.h"
#include "platform/linux/runtime/task_records.h"
#include "tests/unit/linux_runtime/sandbox.h"

namespace es::runtime {

namespace {

const ports::AdoptedContainer* find(const std::vector<ports::AdoptedContainer>& all, TaskId task) {
  for (const ports::AdoptedContainer& one : all) {
    if (one.task == task) return &one;
  }
  return nullptr;
}

// Runs a daemon in its own process. It starts the containers and is killed with SIGKILL when
// `ready` holds.
void run_and_kill_daemon(const Sandbox& sandbox, const std::vector<ports::ContainerConfig>& configs,
                         const std::function<bool()>& ready) {
  const pid_t daemon = fork();
  if (daemon == 0) {
    loop::Loop loop;
    auto runtime = ContainerRuntime::open(loop, sandbox.options()).value();
    runtime->set_listener([](TaskId, const ports::ContainerEvent&) {});
    for (const auto& config : configs) runtime->start(config);
    loop.run();
    _exit(0);
  }
  Sandbox& waiting = const_cast<Sandbox&>(sandbox);
  CHECK(waiting.wait_until(ready));
  kill(daemon, SIGKILL);
  waitpid(daemon, nullptr, 0);
}

bool has_record(const Sandbox& sandbox, TaskId task, const char* name) {
  return std::filesystem::exists(sandbox.options().run_directory + "/tasks/" + task.to_string() +
                                 "/" + name);
}

ES_CONTAINER_TEST("a container that ends between two runtimes of one daemon leaves no zombie") {
  Sandbox sandbox;
  const auto config = sandbox.script("exit 3");
  sandbox.runtime().start(config);
  sandbox.turn();  // started; from now on this runtime sees no events
  for (int i = 0; i < 10'000 && !has_record(sandbox, config.task, "exit"); ++i) usleep(1'000);
  const auto adopted = sandbox.restart();
  REQUIRE(find(adopted, config.task));
  CHECK(std::get<ports::ContainerExited>(find(adopted, config.task)->last).exit_code == 3);
  CHECK(waitpid(-1, nullptr, WNOHANG) == -1);
}

ES_CONTAINER_TEST("a task survives the death of its daemon, and the next daemon can stop it") {
  Sandbox sandbox;
  auto config =
      sandbox.script("trap 'echo stopped; exit 9' USR2; echo up; while :; do sleep 0.01; done");
  config.stop_signal = "USR2";
  run_and_kill_daemon(sandbox, {config}, [&] { return sandbox.output(config.task) == "up\n"; });

  const auto adopted = sandbox.restart();
  REQUIRE(find(adopted, config.task));
  const auto* started = std::get_if<ports::ContainerStarted>(&find(adopted, config.task)->last);
  REQUIRE(started);
  CHECK(kill(static_cast<pid_t>(started->pid), 0) == 0);
  CHECK(sandbox.events().empty());

  sandbox.runtime().stop(config.task);
  REQUIRE(sandbox.wait_for_exit(config.task));
  CHECK(sandbox.exited(config.task)->exit_code == 9);
  CHECK(sandbox.output(config.task) == "up\nstopped\n");
}

ES_CONTAINER_TEST("a container without a directory is killed before its task starts again") {
  Sandbox sandbox;
  const auto config = sandbox.script("exec sleep 1000");
  run_and_kill_daemon(sandbox, {config},
                      [&] { return has_record(sandbox, config.task, "started"); });
  const int first =
      read_container_pid(sandbox.options().run_directory + "/tasks/" + config.task.to_string());
  REQUIRE(first > 0);
  TaskDirectory(sandbox.options(), config.task).unmount();
  std::filesystem::remove_all(sandbox.options().run_directory + "/tasks");
  CHECK(sandbox.restart().empty());
  SUBCASE("or is told to stop") {
    sandbox.runtime().stop(config.task);
    CHECK(sandbox.wait_until([&] { return kill(first, 0) != 0; }));
    return;
  }
  sandbox.runtime().start(config);
  REQUIRE(sandbox.wait_until([&] {
    return sandbox.started(config.task) != nullptr || sandbox.failed(config.task) != nullptr;
  }));
  CHECK_MESSAGE(sandbox.started(config.task) != nullptr, sandbox.failed(config.task)->reason);
  CHECK(sandbox.wait_until([&] { return kill(first, 0) != 0; }));
}

ES_CONTAINER_TEST("the next daemon reports how containers ended without a daemon") {
  Sandbox sandbox;
  auto failing = sandbox.script("while [ ! -e /data/go ]; do sleep 0.01; done; echo end; exit 42");
  auto out_of_memory = sandbox.script(
      "while [ ! -e /data/go ]; do sleep 0.01; done; "
      "exec dd if=/dev/zero of=/dev/null bs=64M count=1");
  out_of_memory.resources.limits.memory_bytes = 16 << 20;
  auto wrong = sandbox.script("true");
  wrong.args = {"/bin/nope"};
  run_and_kill_daemon(sandbox, {failing, out_of_memory, wrong}, [&] {
    return has_record(sandbox, failing.task, "started") &&
           has_record(sandbox, out_of_memory.task, "started") &&
           has_record(sandbox, wrong.task, "exit");
  });
  std::filesystem::create_directory(sandbox.rootfs() + "/data/go");
  REQUIRE(sandbox.wait_until([&] {
    return has_record(sandbox, failing.task, "exit") &&
           has_record(sandbox, out_of_memory.task, "exit");
  }));

  const auto adopted = sandbox.restart();
  CHECK(adopted.size() == 3);
  const auto* exited = std::get_if<ports::ContainerExited>(&find(adopted, failing.task)->last);
  REQUIRE(exited);
  CHECK(exited->exit_code == 42);
  CHECK(exited->at.ns > 0);
  CHECK(sandbox.output(failing.task) == "end\n");
  const auto* killed =
      std::get_if<ports::ContainerExited>(&find(adopted, out_of_memory.task)->last);
  REQUIRE(killed);
  CHECK(killed->oom_killed);
  const auto* failed = std::get_if<ports::ContainerStartFailed>(&find(adopted, wrong.task)->last);
  REQUIRE(failed);
  CHECK(failed->reason.find("/bin/nope") != std::string::npos);
  CHECK(sandbox.restart().size() == 3);  // they stay until they are removed
  for (const auto& one : adopted) sandbox.runtime().remove(one.task);
  CHECK(sandbox.restart().empty());
}

ES_CONTAINER_TEST("if a daemon is killed while it starts twenty containers, all states are known") {
  Sandbox sandbox;
  std::vector<ports::ContainerConfig> configs;
  for (int i = 0; i < 20; ++i) configs.push_back(sandbox.script("exec sleep 1000"));
  const std::string tasks = sandbox.options().run_directory + "/tasks";
  run_and_kill_daemon(sandbox, configs, [&] { return !std::filesystem::is_empty(tasks); });

  for (const ports::AdoptedContainer& one : sandbox.restart()) {
    CAPTURE(one.task.to_string());
    if (std::holds_alternative<ports::ContainerStarted>(one.last)) {
      CHECK(sandbox.wait_until([&] { return has_record(sandbox, one.task, "started"); }));
      sandbox.runtime().remove(one.task);
      CHECK(sandbox.wait_for_exit(one.task));
    } else {
      CHECK(std::holds_alternative<ports::ContainerStartFailed>(one.last));
    }
  }
}

ES_CONTAINER_TEST("a container dies with its shim, with and without a daemon") {
  Sandbox sandbox;
  const auto watched = sandbox.script("exec sleep 1000");
  const auto orphaned = sandbox.script("exec sleep 1000");
  for (const auto& config : {watched, orphaned}) {
    sandbox.runtime().start(config);
    REQUIRE(sandbox.wait_until([&] { return sandbox.started(config.task) != nullptr; }));
  }
  const auto directory = [&](TaskId task) {
    return sandbox.options().run_directory + "/tasks/" + task.to_string();
  };
  const auto pid = static_cast<pid_t>(sandbox.started(watched.task)->pid);
  kill(read_shim_pid(directory(watched.task)), SIGKILL);
  REQUIRE(sandbox.wait_for_exit(watched.task));
  CHECK(sandbox.exited(watched.task)->exit_code == 137);
  CHECK(sandbox.wait_until([&] { return kill(pid, 0) != 0; }));

  kill(read_shim_pid(directory(orphaned.task)), SIGKILL);
  const auto adopted = sandbox.restart();
  REQUIRE(find(adopted, orphaned.task));
  const auto* exited = std::get_if<ports::ContainerExited>(&find(adopted, orphaned.task)->last);
  if (exited == nullptr) {  // the killed shim still existed when the next daemon looked
    REQUIRE(sandbox.wait_for_exit(orphaned.task));
    exited = sandbox.exited(orphaned.task);
  }
  REQUIRE(exited);
  CHECK(exited->exit_code == 137);
}

}  // namespace

}  // namespace es::runtime
