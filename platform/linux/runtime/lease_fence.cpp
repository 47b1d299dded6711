#include "platform/linux/runtime/lease_fence.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/wait.h>

#include <csignal>

#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/runtime/child_process.h"

namespace es::runtime {

Status LeaseFence::update(TaskId task) const {
  std::vector<std::string> names{ports::shared_storage_name(task)};
  if (const auto used = volumes_.uses().find(task); used != volumes_.uses().end())
    names.insert(names.end(), used->second.begin(), used->second.end());
  Instant deadline = kNever;
  // A deadline that has passed stays, because it says why the container has ended.
  bool is_kept = has_expired(task);
  for (const std::string& volume : names) {
    const auto found = deadlines_.find(volume);
    if (found == deadlines_.end()) continue;
    is_kept = is_kept || !found->second;
    deadline = earlier(deadline, found->second.value_or(kNever));
  }
  if (deadline == kNever && !is_kept) return release(task), Status();
  const std::string path = path_of(task);
  const os::FileHandle file(open(path.c_str(), O_RDWR | O_CLOEXEC | (is_kept ? 0 : O_CREAT), 0600));
  if (!file && is_kept && errno == ENOENT) return {};
  // Whole seconds fit into one word, which a reader cannot see half written.
  const auto deadline_s = static_cast<uint32_t>(deadline.ns / seconds(1).ns + 1);
  if (!file ||
      (!is_kept && pwrite(file.get(), &deadline_s, sizeof deadline_s, 0) != sizeof deadline_s))
    return os::os_error("cannot write " + path);
  // The process inherits the lock, and holds it for its life.
  if (flock(file.get(), LOCK_EX | LOCK_NB) != 0)
    return errno == EWOULDBLOCK ? Status() : os::os_error("cannot lock " + path);
  ES_TRY(
      const int pid,
      spawn_child(shim_, {"edgeswarm-fence", "--fence", "--", cgroups_.path_of(task.to_string())},
                  {file.get()}));
  int status = 0;
  while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
    continue;  // it has forked, and ends at once
  return status == 0 ? Status() : Error{Errc::kIo, "cannot start the fence of a volume"};
}

bool LeaseFence::has_expired(TaskId task) const {
  const os::FileHandle file(open(path_of(task).c_str(), O_RDONLY | O_CLOEXEC));
  uint32_t deadline_s = 0;
  return file && pread(file.get(), &deadline_s, sizeof deadline_s, 0) == sizeof deadline_s &&
         os::steady_now().ns >= seconds(deadline_s).ns;
}

void LeaseFence::explain(TaskId task, ports::ContainerEvent& event) const {
  auto* const exit = std::get_if<ports::ContainerExited>(&event);
  if (exit != nullptr && exit->exit_code == 128 + SIGKILL && !exit->oom_killed)
    exit->has_passed_deadline = has_expired(task);
}

void LeaseFence::release(TaskId task) const {
  const std::string path = path_of(task);
  if (truncate(path.c_str(), 0) == 0) unlink(path.c_str());
}

}  // namespace es::runtime
