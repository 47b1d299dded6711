#pragma once
// CgroupRemover: removes the cgroups of containers, and kills the processes that are left in them.

#include <map>
#include <string>

#include "platform/linux/cgroup/tree.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/runtime/task_directory.h"

namespace es::runtime {

class CgroupRemover {
 public:
  // `cgroups` outlives this object.
  CgroupRemover(loop::Loop& loop, cgroup::Tree& cgroups, Logger log);

  // Removes the cgroup now, or else as soon as its processes have ended.
  void remove(const std::string& name, int tries = kMaxRetries);
  // Makes room for a new container of a task. It may block for 100 ms. Errors: kUnavailable if a
  // process of an earlier container cannot be killed; kIo.
  Status kill_stale_container(const TaskDirectory& directory);

 private:
  static constexpr int kMaxRetries = 100;

  cgroup::Tree& cgroups_;
  const Logger log_;
  std::map<std::string, int> tries_;  // that remain, by the name of a busy cgroup
  loop::Timer timer_;
};

}  // namespace es::runtime
