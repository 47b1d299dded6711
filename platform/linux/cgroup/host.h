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
  kV1,      // one hierarchy for each controller
  kV2,      // one unified hierarchy
  kHybrid,  // v1, plus a v2 hierarchy
};

struct Host {
  Layout layout = Layout::kNone;
  // v1 and hybrid: controller -> mount point of its hierarchy. v2: controller -> `unified`.
  std::map<std::string, std::string, std::less<>> controllers;
  std::string unified;  // mount point of the v2 hierarchy, if any
  // All mounted hierarchies, including those of v1 without a controller (systemd's own), because
  // the runtimes create a cgroup in each.
  std::set<std::string> hierarchies;
  // Hybrid: the mount point of the v2 hierarchy if it has controllers. crun refuses to start
  // anything if it sees this mount. Empty otherwise.
  std::string hidden_mount;

  bool has(std::string_view controller) const { return controllers.contains(controller); }
};

// Detects the layout. `mountinfo`: /proc/self/mountinfo. `proc_cgroups`: /proc/cgroups, which shows
// the controllers that the kernel command line disabled. Also reads cgroup.controllers of the v2
// hierarchy, below `root`.
Host detect(std::string_view mountinfo, std::string_view proc_cgroups,
            const std::string& root = {});

// Detects the layout from /proc/self/mountinfo and /proc/cgroups below `root`; by default, those of
// this machine.
Host detect(const std::string& root = {});

// For the log, for example "cgroup v1 and v2 (hybrid)".
std::string describe(const Host& host);

// Why no task can run without a cgroup file system.
std::string_view no_cgroups_reason();

// Returns a warning for each missing controller, or for missing cgroups. The memory controller is
// left to the board, which knows how to enable it.
std::vector<std::string> controller_warnings(const Host& host);

}  // namespace es::cgroup
