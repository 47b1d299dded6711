#pragma once
// TaskRoutes: installs the host's routes to its own tasks again when another program has removed
// them or has set their device down, as NetworkManager does with a device that it manages.

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/id.h"
#include "core/base/log.h"
#include "core/base/result.h"
#include "core/model/network.h"
#include "platform/linux/dataplane/kernel_watch.h"

namespace es::dataplane {

class TaskRoutes {
 public:
  // Sets up the host's end of a task's veth pair. It must be repeatable, and remove no route.
  using Install =
      std::function<Status(const std::string& device, const std::vector<NetworkAddress>&)>;

  // `directory`: absolute, on a tmpfs; gets a file with the addresses of each task, for the next
  // daemon. The task's own namespace would not do, because a task with CAP_NET_ADMIN can change it.
  TaskRoutes(loop::Loop& loop, std::string directory, Install install, Logger log);

  // Installs the routes of a new task, and keeps them. Errors: those of `install`, kIo.
  Status add(TaskId task, const std::string& device, const std::vector<NetworkAddress>& addresses);
  // The same for a task of an earlier daemon. No effect if that has left no file.
  void adopt(TaskId task, const std::string& device);
  // Call this before the device is deleted. No effect if the task is unknown.
  void forget(TaskId task);
  // Keeps a route to each of these static addresses while its task has a device, and removes the
  // earlier ones. The kernel needs a route before it translates a packet of the node's programs.
  void set_static_addresses(std::set<std::pair<uint32_t, TaskId>> addresses);

 private:
  Status keep(TaskId task, const std::string& device);
  Status install_saved(TaskId task, const std::string& device) const;
  void restore();
  void route_static_addresses() const;
  std::string path_of(TaskId task) const { return directory_ + "/" + task.to_string(); }

  const std::string directory_;
  const Install install_;
  const Logger log_;
  std::map<int, TaskId> tasks_;  // by the index of their device
  std::set<std::pair<uint32_t, TaskId>> static_addresses_;
  bool has_seen_loss_ =
      false;  // not only an overrun of notifications, which our own routes can cause
  KernelWatch watch_;
};

}  // namespace es::dataplane
