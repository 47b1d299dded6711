#pragma once
// Tree: the cgroups of this node's tasks: /edgeswarm/<task id> with a CPU reservation, and
// /edgeswarm/unreserved/<task id> without one. The runtime creates the cgroup of each task. The
// tree creates their parents, and kills and removes the cgroups of tasks.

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
};

// The memory of a cgroup and those below it. 0: unknown.
struct Memory {
  int64_t charged_bytes = 0;  // all of it; a limit applies to this
  int64_t cached_bytes = 0;   // files that the kernel can drop
  int64_t used_bytes = 0;     // what it cannot reclaim: heap, files in memory, and its own
  int64_t swapped_bytes = 0;
  int64_t swappable_bytes = 0;  // the part of `used_bytes` that the kernel could move to swap
  int64_t oom_kills = 0;
};

class Tree {
 public:
  // `parent`: an absolute path inside the hierarchy, as the runtime expects it.
  explicit Tree(Host host, std::string parent = "/edgeswarm");

  // Creates the parent cgroups, and enables the controllers for them (v2). The upper one gets the
  // CPU weight of the whole machine, so that tasks can compete with the machine's other processes.
  // A missing controller is not an error. Errors: kIo.
  Status prepare(int64_t cpu_count);

  const Host& host() const { return host_; }
  bool swap_accounting() const;  // after prepare()

  // The name under which a task's cgroup is created: `task`, or "unreserved/<task>". Once the
  // cgroup exists, all functions but task_path() also find it by `task`.
  static std::string name_for(const std::string& task, int64_t reserved_cpu_nano);

  // For the OCI bundle: "/edgeswarm/<name>".
  std::string task_path(const std::string& name) const { return parent_ + "/" + name; }

  // The file with the line "oom_kill N"; empty without a memory controller.
  std::string oom_events_file(const std::string& name) const;

  // Adapts the parents to the reservations of the tasks. Call this after a cgroup was created or
  // removed. If it fails, the tasks still run, but without their guarantees.
  void update_parents() const;

  Usage usage(const std::string& name) const;
  // `disk` is a name such as "mmcblk0"; empty: all disks. The result is only an estimate without the
  // controllers io and memory of v2.
  BlockIo block_io(const std::string& name, const std::string& disk = {}) const;
  // An empty `name` stands for all tasks.
  Memory memory(const std::string& name) const;
  // Above the ceiling, the kernel reclaims memory from the tasks and throttles them, but kills none
  // (memory.high). 0 removes it. Returns false if there is no such thing, as in v1.
  bool set_memory_ceiling(int64_t bytes) const;
  // Returns a file that has POLLPRI from the next time at which the tasks reach the ceiling or a
  // limit, or one is killed; empty in v1.
  os::FileHandle open_memory_events() const;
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
  Status set_cpu_weight(const std::string& name, int64_t cpu_nano) const;
  void update_unreserved_weight() const;
  void update_memory_min(const std::string& name) const;
  Status enable_controllers(const std::string& path) const;
  std::string directory(const std::string& hierarchy, const std::string& name) const;
  std::string control_file(std::string_view controller, const std::string& name,
                           const char* file) const;
  bool unified() const { return host_.layout == Layout::kV2; }

  Host host_;
  std::string parent_;
  int64_t cpu_count_ = 1;
};

}  // namespace es::cgroup
