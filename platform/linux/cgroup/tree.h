#pragma once
// Tree: the cgroups of this node's tasks, /edgeswarm/<task id>. The runtime creates the cgroup of each
// task. The tree creates their parent, weighs them, and kills and removes them. Containers that a
// daemon below feature level 14 has started may be in /edgeswarm/unreserved, where it finds them, too.

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/cgroup/block_io.h"
#include "platform/linux/cgroup/host.h"
#include "platform/linux/os/file_handle.h"

namespace es::cgroup {

// The lines "NAME NUMBER" of a cgroup's file.
using Counters = std::map<std::string, int64_t>;

// What a cgroup has used. 0: unknown.
struct Usage {
  int64_t cpu_ns = 0;
  int64_t user_ns = 0;
  int64_t system_ns = 0;
  int64_t periods = 0;  // of its CPU limit, in which it had work
  int64_t throttled_periods = 0;
  int64_t throttled_ns = 0;
  int64_t memory_bytes = 0;
  int64_t max_memory_bytes = 0;  // in v2, since Linux 5.19
  int64_t memory_failures = 0;   // v1: it reached its limit; v2: it ran out of memory there
  Counters memory_stat;          // the names differ between v1 and v2
  int64_t pids = 0;
  int64_t max_pids = 0;

  // This is without inactive files, as in `docker stats`.
  int64_t working_set_bytes() const {
    const auto inactive = memory_stat.find("inactive_file");
    return std::max<int64_t>(memory_bytes - (inactive == memory_stat.end() ? 0 : inactive->second),
                             0);
  }
};

// The memory of a cgroup and those below it. 0: unknown.
struct Memory {
  int64_t charged_bytes = 0;       // all of it; a limit applies to this
  int64_t cached_bytes = 0;        // files that the kernel can drop
  int64_t used_bytes = 0;          // what it cannot reclaim: heap, files in memory, and its own
  int64_t swapped_bytes = 0;       // what is only in swap
  int64_t swap_charged_bytes = 0;  // also what is in swap and in memory at once
  int64_t swappable_bytes = 0;     // the part of `used_bytes` that the kernel could move to swap
  int64_t oom_kills = 0;
};

class Tree {
 public:
  // `parent`: an absolute path inside the hierarchy, as the runtime expects it.
  explicit Tree(Host host, std::string parent = "/edgeswarm");

  // Creates the parent cgroup, and enables the controllers for it (v2). A missing controller is not
  // an error. Errors: kIo.
  Status prepare(int64_t cpu_count);

  const Host& host() const { return host_; }
  bool swap_accounting() const;  // after prepare()

  // For the OCI bundle: "/edgeswarm/<name>".
  std::string task_path(const std::string& name) const { return parent_ + "/" + name; }

  // The file with the line "oom_kill N"; empty without a memory controller.
  std::string oom_events_file(const std::string& name) const;

  // Lets the parents cover the tasks' reservations of memory. Call this after a cgroup was created or
  // removed. If it fails, the tasks still run, but without their guarantees.
  void update_parents() const;

  // Weighs the tasks by their reservations. `reserved_nano` has each running task, by its name.
  void share_cpu(const std::map<std::string, int64_t>& reserved_nano);
  // Call this when the task has a new cgroup, whose weight is the default.
  void forget_cpu_weight(const std::string& name) { cpu_weights_.erase(name); }
  // While it yields, the tree weighs as if nothing were reserved.
  void yield_cpu(bool yields);

  Usage usage(const std::string& name) const;
  // `disk` is a name such as "mmcblk0"; empty: all disks. The result is only an estimate without the
  // controllers io and memory of v2.
  BlockIo block_io(const std::string& name, const std::string& disk = {}) const;
  // An empty `name` stands for all tasks.
  Memory memory(const std::string& name) const;
  // Above `ceiling_bytes`, the kernel reclaims memory from the tasks and throttles them, but kills none
  // (memory.high). They get no more than `swap_bytes` of swap. Returns false if there are no such
  // limits, as in v1.
  bool limit_memory(int64_t ceiling_bytes, int64_t swap_bytes) const;
  void lift_memory_limits() const;
  // The files of these limits; none in v1.
  std::vector<std::string> memory_limit_files() const;
  // The file that reclaims as many bytes from the tasks as are written to it as a number. It is
  // empty in v1, and before Linux 5.19.
  std::string reclaim_file() const;
  // Returns files that have POLLPRI from the next time at which the tasks reach a limit, or one is
  // killed; none in v1.
  std::vector<os::FileHandle> open_memory_events() const;
  std::vector<int> processes(const std::string& name) const;

  // A directory of the cgroup, whose cgroup.procs lists its processes. Pre: the host has cgroups.
  std::string path_of(const std::string& name) const;
  // The file that freezes the cgroup: cgroup.freeze or freezer.state. Empty if there is no freezer.
  std::string freezer_file(const std::string& name) const;
  // Whether all its processes have stopped. Also true if the cgroup is gone.
  bool is_frozen(const std::string& name) const;
  void thaw(const std::string& name) const;

  // Sends SIGKILL to every process in the cgroup.
  void kill(const std::string& name) const;

  // Succeeds if there is nothing to remove. Errors: kUnavailable while a process is in the cgroup,
  // kIo.
  Status remove(const std::string& name) const;

 private:
  Status prepare_v1() const;
  Status prepare_v2() const;
  void set_cpu_weight(const std::string& name, int64_t weight);
  void update_memory_min(const std::string& name) const;
  Status enable_controllers(const std::string& path) const;
  std::string directory(const std::string& hierarchy, const std::string& name) const;
  std::string control_file(std::string_view controller, const std::string& name,
                           const char* file) const;
  bool unified() const { return host_.layout == Layout::kV2; }

  Host host_;
  std::string parent_;
  int64_t cpu_count_ = 1;
  int64_t tree_weight_ = 0;  // unless it yields
  bool yields_cpu_ = false;
  std::map<std::string, int64_t> cpu_weights_;  // as they were last written
};

}  // namespace es::cgroup
