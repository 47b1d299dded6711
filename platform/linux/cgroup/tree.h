#pragma once
// Tree: the cgroups of this node's tasks, /edgeswarm/<task id>. The runtime creates the cgroup of
// each task. The tree creates their parent, and kills and removes the cgroups of tasks.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/cgroup/host.h"

namespace es::cgroup {

// What a cgroup has used. 0: unknown.
struct Usage {
  int64_t cpu_ns = 0;
  int64_t memory_bytes = 0;
  int64_t inactive_file_bytes = 0;  // the part of it that the kernel can reclaim at once
  int64_t pids = 0;
  int64_t read_bytes = 0;
  int64_t written_bytes = 0;
};

class Tree {
 public:
  // `parent`: an absolute path inside the hierarchy, as the runtime expects it.
  explicit Tree(Host host, std::string parent = "/edgeswarm");

  // Creates the parent cgroup, enables the controllers for it (v2), and gives it the CPU weight of
  // the whole machine, so that tasks can compete with the machine's other processes. A missing
  // controller is not an error. Errors: kIo.
  Status prepare(int64_t cpu_count);

  const Host& host() const { return host_; }
  bool swap_accounting() const;  // after prepare()

  // For the OCI bundle: "/edgeswarm/<name>".
  std::string task_path(const std::string& name) const { return parent_ + "/" + name; }

  // The file with the line "oom_kill N"; empty without a memory controller.
  std::string oom_events_file(const std::string& name) const;

  // v2: sets memory.min of the parent to the sum of its children. Otherwise the kernel ignores
  // memory.min of the children.
  void update_memory_min() const;

  Usage usage(const std::string& name) const;
  std::vector<int> processes(const std::string& name) const;

  // Sends SIGKILL to every process in the cgroup.
  void kill(const std::string& name) const;

  // Succeeds if there is nothing to remove. Errors: kUnavailable while a process is in the cgroup,
  // kIo.
  Status remove(const std::string& name) const;

 private:
  Status prepare_v1(int64_t cpu_count) const;
  Status prepare_v2(int64_t cpu_count) const;
  Status enable_controllers(const std::string& path) const;
  std::string directory(const std::string& hierarchy, const std::string& name) const;
  std::string control_file(std::string_view controller, const std::string& name,
                           const char* file) const;
  bool unified() const { return host_.layout == Layout::kV2; }

  Host host_;
  std::string parent_;
};

}  // namespace es::cgroup
