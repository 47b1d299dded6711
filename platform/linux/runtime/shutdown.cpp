#include "platform/linux/runtime/shutdown.h"

#include <sys/stat.h>

#include <algorithm>
#include <list>
#include <set>
#include <utility>

#include "platform/linux/cgroup/tree.h"
#include "platform/linux/os/process.h"
#include "platform/linux/runtime/child_process.h"
#include "platform/linux/runtime/running_container.h"

namespace es::runtime {

namespace {

// A container that is still starting after this time is killed. Far above a normal start.
constexpr Duration kLastStartTimeout = seconds(5);
// After SIGKILL. A process that waits for a file server may never end.
constexpr Duration kLastKillTimeout = seconds(5);

std::vector<TaskDirectory> unfinished_tasks(const RuntimeOptions& options) {
  std::vector<TaskDirectory> directories;
  for (const TaskId task : tasks_in(tasks_directory(options))) {
    TaskDirectory directory(options, task);
    if (!read_exit(directory.path())) directories.push_back(std::move(directory));
  }
  return directories;
}

bool has_shim(const TaskDirectory& directory) {
  const auto lock = directory.lock();
  return lock.ok() && !*lock;
}

// Returns a pidfd, or none if `pid` is not the shim of this directory. The records have the PIDs of
// the daemon's namespace, which are other processes in any other one.
os::FileHandle open_shim(const TaskDirectory& directory, int pid) {
  os::FileHandle process = os::open_process(pid);
  const std::string held = "/proc/" + std::to_string(pid) + "/fd/" + std::to_string(kFirstPassedFd);
  struct stat found = {};
  struct stat wanted = {};
  const bool is_shim = stat(held.c_str(), &found) == 0 &&
                       stat(directory.path().c_str(), &wanted) == 0 &&
                       found.st_dev == wanted.st_dev && found.st_ino == wanted.st_ino;
  return is_shim ? std::move(process) : os::FileHandle();
}

}  // namespace

Duration longest_grace_period(const RuntimeOptions& options) {
  Duration longest;
  for (const TaskDirectory& directory : unfinished_tasks(options))
    longest = std::max(longest, read_stop(directory.path()).grace_period);
  return std::min(longest, kMaxGracePeriod);
}

Result<size_t> stop_containers(const RuntimeOptions& options) {
  const cgroup::Tree cgroups(cgroup::detect(), options.cgroup_parent);
  loop::Loop loop;
  const Instant deadline =
      loop.now() + kLastStartTimeout + longest_grace_period(options) + kLastKillTimeout;
  std::set<std::string> running;
  std::list<RunningContainer> containers;
  Status status;
  for (const TaskDirectory& directory : unfinished_tasks(options)) {
    const std::string name = directory.name();
    const int shim_pid = read_shim_pid(directory.path());
    os::FileHandle shim = open_shim(directory, shim_pid);
    if (!shim) {
      if (!has_shim(directory))
        cgroups.kill(name);
      else
        status = not_found("cannot find the processes of task " + name +
                           ": run this command on the node, not in a container");
      continue;
    }
    running.insert(name);
    RunningContainer& container = containers.emplace_back(
        loop, directory, read_stop(directory.path()), shim_pid, std::move(shim),
        [&running, &cgroups, name](const ports::ContainerEvent& event) {
          if (std::holds_alternative<ports::ContainerStarted>(event)) return;
          cgroups.kill(name);  // in the node's PID namespace, the others outlive the first process
          running.erase(name);
        },
        [&cgroups, name] { cgroups.kill(name); });
    if (!container.resume()) container.expect_start({}, kLastStartTimeout);
    container.stop();
  }
  if (!loop.run_until(deadline, [&] { return running.empty(); })) {
    return Error{Errc::kTimeout, "task " + *running.begin() +
                                     " does not end after SIGKILL; check its disk or file server"};
  }
  ES_CHECK(status);
  return containers.size();
}

}  // namespace es::runtime
