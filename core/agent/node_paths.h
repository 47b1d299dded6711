#pragma once
// NodePaths: the sources of bind mounts on this node. The leader asks for those of all services, so
// that it can place a task where they are.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/agent/effects.h"
#include "core/agent/local_task.h"
#include "core/model/host_path.h"

namespace es::agent {

// While a path is missing, the host looks for it this often.
constexpr Duration kMissingPathInterval = seconds(10);

class NodePaths {
 public:
  // See wire::VolumeAssignments.
  void set_requested(std::vector<std::string> paths, std::vector<std::string> bound);
  // The result of ScanPaths. Returns true if it differs from the last one.
  bool set_scan(Instant now, HostPaths found);
  // Makes the next advance() ask the host, because a container may have created a path, or have
  // ended for the lack of one.
  void rescan() { due_ = Instant{0}; }

  // Call this after each of the above, and after each change of `tasks`. Returns when to call it
  // again.
  Instant advance(Instant now, const std::map<TaskId, LocalTask>& tasks,
                  std::vector<Effect>& effects);

  const HostPaths& found() const { return found_; }
  // Returns true if the task's data has been at this source of it, so it must not be created anew.
  bool had_data(const LocalTask& local, const BindSource& source) const;
  // Returns false if an empty directory could hide that, an absent disk, a file or a socket.
  bool may_create(const LocalTask& local, const BindSource& source) const;
  // Returns a source that had data and is missing now, or a written one that lacks its disk; null
  // if there is none.
  const BindSource* lost_source(const LocalTask& local) const;
  // Returns true if the task writes to a path that ties it to this node.
  bool ties(const LocalTask& local) const;

 private:
  std::vector<std::string> requested_;
  std::vector<std::string> bound_;
  std::set<std::string> watched_;  // as the host was told
  HostPaths found_;
  Instant due_ = kNever;
};

}  // namespace es::agent
