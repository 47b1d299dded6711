#pragma once
// DeviceMonitor: scans the devices of this machine when they may have changed. It watches /dev with
// inotify(7) rather than the kernel's uevents: it then also sees the links and permissions that
// udev or another program adds later, and works in any network namespace.

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "core/model/node_device.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/loop/timer.h"

namespace es::daemon {

class DeviceMonitor {
 public:
  // `on_scan` is called from the loop, also if nothing has changed.
  DeviceMonitor(loop::Loop& loop, loop::Post post, Logger log,
                std::function<void(DeviceScan)> on_scan);

  // Starts a scan. This one and all later ones also look for `names`, which are sorted.
  void watch(std::vector<std::string> names);

 private:
  void on_event();
  void scan();
  DeviceScan scan_and_watch(std::vector<std::string> names, int inotify);

  loop::Loop& loop_;
  Logger log_;
  std::function<void(DeviceScan)> on_scan_;
  std::vector<std::string> names_;
  std::optional<loop::Readable> inotify_;
  std::optional<loop::Readable> mounts_;  // only while there are names
  std::set<int> watches_;                 // of inotify_; only jobs use it
  loop::Timer timer_;
  bool is_scanning_ = false;
  bool is_stale_ = false;  // another scan must follow the running one
  loop::Jobs jobs_;
};

}  // namespace es::daemon
