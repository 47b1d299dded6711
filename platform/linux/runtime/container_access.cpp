// ContainerRuntime: what clients can do with a running container.

#include <fcntl.h>

#include "platform/linux/os/file.h"
#include "platform/linux/os/process.h"
#include "platform/linux/runtime/container_runtime.h"
#include "platform/linux/runtime/running_container.h"

namespace es::runtime {

Result<RunningContainer*> ContainerRuntime::running(TaskId task) const {
  const auto found = containers_.find(task);
  if (found != containers_.end() && found->second->started() &&
      !read_exit(TaskDirectory(options_, task).path()))
    return found->second.get();
  return Error{Errc::kConflict, "container " + task.to_string() + " is not running"};
}

Status ContainerRuntime::signal(TaskId task, int number) {
  ES_TRY(RunningContainer* const container, running(task));
  container->signal(number);
  return {};
}

Result<os::FileHandle> ContainerRuntime::open_input(TaskId task) const {
  ES_TRY(const RunningContainer* const container, running(task));
  if (auto input = os::copy_descriptor(container->shim_process(), kShimInput)) return input;
  return Error{Errc::kUnsupported, "cannot reach the input of this task: this needs Linux 5.6"};
}

// Checks before and after the open, because the PID may be reused once the container has exited.
Result<os::FileHandle> ContainerRuntime::open_proc_file(TaskId task, const char* path) const {
  ES_TRY(const RunningContainer* const container, running(task));
  auto file = os::open_file("/proc/" + std::to_string(container->pid()) + "/" + path, O_RDONLY);
  ES_CHECK(running(task));
  return file;
}

Result<ExecPlan> ContainerRuntime::plan_exec(TaskId task, const std::string& name) const {
  ES_CHECK(running(task));
  const TaskDirectory directory(options_, task);
  const std::string path = directory.path() + "/exec-" + name;
  ES_TRY(os::FileHandle shim, os::open_file(shim_.path(), O_PATH));
  return ExecPlan{path, std::move(shim), client_exec_command(context_, directory, path)};
}

}  // namespace es::runtime
