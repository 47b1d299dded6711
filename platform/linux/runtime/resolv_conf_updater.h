#pragma once
// ResolvConfUpdater: keeps /etc/resolv.conf of the containers in the node's network in step with
// the node's file, which DHCP may write after their start. Other containers ask our name server,
// which reads the node's file for each query.

#include <set>
#include <string>

#include "core/base/log.h"
#include "core/ports/runtime.h"
#include "platform/linux/loop/file_watch.h"
#include "platform/linux/runtime/task_directory.h"

namespace es::runtime {

// Creates the container's resolv.conf, and what ResolvConfUpdater needs to update it. Errors: kIo.
Status write_resolv_conf(const TaskDirectory& directory, const ports::ContainerConfig& config);

class ResolvConfUpdater {
 public:
  ResolvConfUpdater(loop::Loop& loop, Logger log);

  // Updates the file of a container now, and after each change until remove(). No effect if the
  // container is not in the node's network. A file that the container has changed stays as it is.
  void add(const TaskDirectory& directory);
  void remove(const TaskDirectory& directory);
  // True if it updates this file, whose file system must then stay mounted.
  bool contains(const TaskDirectory& directory) const {
    return directories_.contains(directory.path());
  }

 private:
  void update(const std::string& directory) const;

  const Logger log_;
  std::set<std::string> directories_;
  loop::FileWatch watch_;  // only while there are directories
};

}  // namespace es::runtime
