#pragma once
// Host: how this machine mounts its cgroups, and which controllers are available.

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace es::cgroup {

enum class Layout {
  kNone,    // nothing is mounted
  kV1,      // one tree for each controller
  kV2,      // one tree
  kHybrid,  // v1, plus a v2 tree
};

struct Host {
  Layout layout = Layout::kNone;
  // v1 and hybrid: controller -> mount point of its tree. v2: controller -> `unified`.
  std::map<std::string, std::string, std::less<>> controllers;
  std::string unified;  // mount point of the v2 tree, if any
  // All mounted trees, including v1 trees without a controller (systemd's own), because the
  // runtimes create a cgroup in each.
  std::set<std::string> trees;
  // Hybrid: the mount point of the v2 tree if that tree has controllers. crun refuses to start
  // anything if it sees this mount. Empty otherwise.
  std::string hidden_mount;

  bool has(std::string_view controller) const {
    return controllers.find(controller) != controllers.end();
  }
};

// `mountinfo`: /proc/self/mountinfo. `proc_cgroups`: /proc/cgroups, which shows the controllers
// that the boot line disabled. Also reads cgroup.controllers of the v2 tree, below `root`.
Host detect(std::string_view mountinfo, std::string_view proc_cgroups,
            const std::string& root = {});

// Reads these files below `root`; by default, those of this machine.
Host detect(const std::string& root = {});

// For the log, for example "cgroup v1 and v2 (hybrid)".
std::string describe(const Host& host);

// Why no task can run without a cgroup file system.
std::string_view no_cgroups_reason();

// What tasks lack on this machine, one sentence for each controller. The board reports a missing
// memory controller, because it knows the remedy.
std::vector<std::string> shortcomings(const Host& host);

}  // namespace es::cgroup
