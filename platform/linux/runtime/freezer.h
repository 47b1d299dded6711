#pragma once
// Freezer: keeps all containers of a volume, or some tasks, still for a limited time. A shim freezes and
// thaws them (services/daemon/shim/modes.h), so they never depend on the daemon to run again.

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "core/base/done.h"
#include "platform/linux/cgroup/tree.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/volumes/freezer.h"
#include "platform/linux/volumes/local_volumes.h"

namespace es::runtime {

class Freezer final : public volumes::Freezer {
 public:
  enum class ContainerState { kStarting, kRunning, kEnded };
  struct Ports {
    loop::Loop& loop;
    const cgroup::Tree& cgroups;
    const std::string& shim;  // see ShimProgram::path()
    const volumes::LocalVolumes& volumes;
    std::function<ContainerState(TaskId)> state_of;
    std::function<void(TaskId)> on_freeze;
    std::function<int(TaskId)> process_of = {};  // of a running container
    std::function<void(bool)> on_any_frozen = [](bool) {};
  };

  explicit Freezer(Ports ports)
      : ports_(std::move(ports)), timer_(ports_.loop, [this] { advance(); }) {}

  uint64_t freeze(std::vector<std::string> volumes, Duration timeout, Done<Instant> done) override;
  // Freezes those of the tasks that run and are not frozen yet, and does not wait for them. Returns a
  // ticket for thaw().
  uint64_t freeze_tasks(const std::vector<TaskId>& tasks, Duration timeout);
  Status thaw(uint64_t ticket) override;
  std::vector<int> processes_with(const std::string& volume) const override;

  // Call it before a container gets the volume.
  void volume_opened(const std::string& volume);
  // Returns false if the task is not frozen. Otherwise, calls `work` when it has been thawed.
  bool defer(TaskId task, std::function<void()> work);

 private:
  struct Freeze {
    uint64_t ticket = 0;
    std::vector<std::string> volumes;
    Duration timeout;
    Instant deadline;    // for the start, and then for the thaw
    Done<Instant> done;  // until all are frozen
    bool has_begun = false;
    bool is_wanted = true;  // until thaw()
    bool was_opened = false;
    std::vector<TaskId> tasks = {};
    os::FileHandle pipe = {};                   // the shim thaws when it is closed
    std::unique_ptr<loop::Readable> shim = {};  // while it runs
    std::vector<std::function<void()>> deferred = {};
  };

  void advance();
  Status begin(Freeze& freeze);
  Status start_shim(Freeze& freeze);
  void on_shim_end(Freeze& freeze, int pid);
  bool are_all_frozen(const Freeze& freeze) const;
  Freeze* freeze_of(TaskId task);

  Ports ports_;
  std::list<Freeze> freezes_;  // one for each pass and export
  uint64_t last_ticket_ = 0;
  loop::Timer timer_;
};

}  // namespace es::runtime
