#include "platform/linux/runtime/cgroup_remover.h"

#include <poll.h>

#include <utility>

#include "platform/linux/os/file.h"
#include "platform/linux/os/remove_tree.h"

namespace es::runtime {

namespace {

// The removal of a busy cgroup is retried from a timer, for 10 s in all.
constexpr Duration kCgroupRetryInterval = milliseconds(100);
// Killing a stale container blocks the event loop, so it is given about 100 ms in all.
constexpr int kStaleKillIntervalMs = 1;
constexpr int kMaxStaleKillAttempts = 100;

}  // namespace

CgroupRemover::CgroupRemover(loop::Loop& loop, cgroup::Tree& cgroups, Logger log)
    : cgroups_(cgroups), log_(std::move(log)), timer_(loop, [this] {
        for (const auto& [name, tries] : std::exchange(tries_, {})) remove(name, tries);
      }) {}

// The kernel needs a moment to release the last process. This also ends the processes of a
// container in the node's PID namespace, which outlive its first one.
void CgroupRemover::remove(const std::string& name, int tries) {
  if (cgroups_.remove(name).ok()) return cgroups_.update_parents();
  cgroups_.kill(name);
  if (tries == 0) return log_.error("cannot kill a process in a cgroup", {{"task", name}});
  tries_[name] = tries - 1;
  timer_.after(kCgroupRetryInterval);
}

// Kills a container that still runs although its directory is gone, for example because somebody
// cleared the run directory. It cannot be watched any more, and a task must not run twice. This
// checks only the task that starts and not all cgroups, because other daemons on this machine have
// their cgroups in the same place.
Status CgroupRemover::kill_stale_container(const TaskDirectory& directory) {
  if (os::exists(directory.path())) return {};
  const std::string& name = directory.name();
  tries_.erase(name);  // a retry for the cgroup of an earlier container would kill the new one
  for (int i = 0; i < kMaxStaleKillAttempts; ++i) {
    if (cgroups_.remove(name).ok()) return os::remove_tree(directory.runtime_state_path());
    if (i == 0) log_.warn("stopping a container that has lost its directory", {{"task", name}});
    cgroups_.kill(name);
    poll(nullptr, 0, kStaleKillIntervalMs);
  }
  return unavailable("cannot kill a process of an earlier container of this task (cgroup " + name +
                     ")");
}

}  // namespace es::runtime
