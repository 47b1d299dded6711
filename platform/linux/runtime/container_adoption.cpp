// Adopts the containers of an earlier daemon: those that still run, and those that ended while no
// daemon was running. Docker calls this live restore.

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>

#include "platform/linux/os/file.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/wall_clock.h"
#include "platform/linux/runtime/container_runtime.h"
#include "platform/linux/runtime/running_container.h"

namespace es::runtime {

namespace {

// One attempt per millisecond. Both waits block the event loop, so they must stay short. The first
// covers the start of a shim; the second only the exit of one that has finished its work.
constexpr int kMaxShimPidAttempts = 1000;
constexpr int kMaxReapAttempts = 20;

// The shim first writes its process id. The earlier daemon may have died just before that.
int wait_for_shim_pid(const TaskDirectory& directory) {
  for (int i = 0; i < kMaxShimPidAttempts; ++i) {
    if (const int pid = read_shim_pid(directory.path()); pid > 0) return pid;
    poll(nullptr, 0, 1);
  }
  return 0;
}

// A shim that ended between two runtimes of this process is still its child, and must be reaped
// here. It has written its last record or released its lock, so it ends soon, unless the kernel
// holds it.
void reap_shim(int shim_pid) {
  for (int i = 0; i < kMaxReapAttempts && shim_pid > 0; ++i) {
    if (waitpid(shim_pid, nullptr, WNOHANG) != 0) return;  // reaped, or not our child
    poll(nullptr, 0, 1);
  }
}

}  // namespace

Result<std::vector<ports::AdoptedContainer>> ContainerRuntime::adopt() {
  std::vector<ports::AdoptedContainer> adopted;
  for (const TaskId task : tasks_in(tasks_directory(options_))) {
    if (containers_.contains(task)) continue;
    ES_TRY(ports::ContainerEvent last, adopt_one(task));
    adopted.push_back({task, std::move(last)});
  }
  cgroups_.update_parents();
  return adopted;
}

Result<ports::ContainerEvent> ContainerRuntime::adopt_one(TaskId task) {
  const TaskDirectory directory(options_, task);
  volumes_.adopt(task, read_volumes(directory.path()));
  // The shim that froze it may have been killed together with the daemon.
  if (volumes_.uses().contains(task)) cgroups_.thaw(directory.name());
  ES_TRY(os::FileHandle lock, directory.lock());
  // The shim is about to end, or it hangs in the kernel and its start has timed out.
  if (!lock && read_exit(directory.path())) return finalize_unwatched(task);
  if (!lock) {
    const int shim_pid = wait_for_shim_pid(directory);
    os::FileHandle process = shim_pid > 0 ? os::open_process(shim_pid) : os::FileHandle();
    // If the directory is still locked, the process with this PID is the shim: the PID has not been
    // reused.
    ES_TRY(lock, directory.lock());
    if (!lock && process) return watch_adopted(directory, task, shim_pid, std::move(process));
    if (!lock)
      return ports::ContainerEvent(ports::ContainerStartFailed{"cannot find the shim of the task"});
  }
  lock = {};
  return finalize_unwatched(task);
}

ports::ContainerEvent ContainerRuntime::watch_adopted(const TaskDirectory& directory, TaskId task,
                                                      int shim_pid, os::FileHandle shim_process) {
  network_.adopt(task, os::copy_descriptor(shim_process, kShimDnsSocket));
  const StopRecord stop = read_stop(directory.path());
  RunningContainer& container = watch(directory, task, stop, shim_pid, std::move(shim_process));
  container.serve_api(options_, take_api_socket(options_, task, container.shim_process()));
  // It is still starting: a later event reports the process id.
  if (!container.resume()) container.expect_start({}, options_.start_timeout);
  return ports::ContainerStarted{container.pid(), read_health(directory.path()),
                                 read_storage(directory.path())};
}

// Cleans up a container that no shim watches, and returns its last event. Kills it if it has no
// exit record.
ports::ContainerEvent ContainerRuntime::finalize_unwatched(TaskId task) {
  const TaskDirectory directory(options_, task);
  reap_shim(read_shim_pid(directory.path()));
  const auto last = read_exit(directory.path());
  if (!last) cgroups_.kill(directory.name());
  clean_up_exited(task);
  if (last) return *last;
  if (read_container_pid(directory.path()) <= 0) {
    return ports::ContainerStartFailed{"the daemon ended before the container started"};
  }
  return ports::ContainerExited{128 + SIGKILL, SIGKILL, false, os::wall_now()};
}

}  // namespace es::runtime
