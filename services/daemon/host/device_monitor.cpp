#include "services/daemon/host/device_monitor.h"

#include <fcntl.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "platform/linux/board/device_scan.h"
#include "platform/linux/os/os_error.h"
#include "services/daemon/cdi/specification.h"

namespace es::daemon {

namespace {

// After the kernel has made a node, udev sets its group and makes its links. If that takes longer,
// a container that has started meanwhile is replaced. Must be far below the agent's delay for the
// end of a container (core/agent/agent_devices.cpp).
constexpr Duration kDeviceSettleDelay = milliseconds(250);
constexpr Duration kDeviceRetryDelay = seconds(5);  // if there was no thread for the scan

constexpr uint32_t kDeviceEvents =
    IN_CREATE | IN_DELETE | IN_MOVE | IN_ATTRIB | IN_MASK_ADD | IN_ONLYDIR;

}  // namespace

DeviceMonitor::DeviceMonitor(loop::Loop& loop, loop::Post post, Logger log,
                             std::function<void(DeviceScan)> on_scan)
    : loop_(loop),
      log_(std::move(log)),
      on_scan_(std::move(on_scan)),
      timer_(loop, [this] { scan(); }),
      jobs_(std::move(post), 1) {
  if (os::FileHandle inotify(inotify_init1(IN_CLOEXEC | IN_NONBLOCK)); inotify) {
    inotify_.emplace(loop_, std::move(inotify), [this] { on_event(); });
  } else {
    log_.warn("devices that are plugged in or removed will go unnoticed",
              {{"error", os::os_error("cannot watch /dev")}});
  }
}

void DeviceMonitor::watch(std::vector<std::string> names) {
  names_ = std::move(names);
  if (names_.empty()) {
    mounts_.reset();
  } else if (!mounts_) {
    // A mount may cover a watched directory; see proc(5).
    os::FileHandle mounts(::open("/proc/self/mounts", O_RDONLY | O_CLOEXEC));
    if (mounts) mounts_.emplace(loop_, std::move(mounts), [this] { on_event(); }, UV_PRIORITIZED);
  }
  scan();
}

void DeviceMonitor::on_event() {
  std::array<char, 4096> events;
  while (inotify_ && ::read(inotify_->file().get(), events.data(), events.size()) > 0) {
  }
  if (!timer_.armed()) timer_.after(kDeviceSettleDelay);
}

void DeviceMonitor::scan() {
  is_stale_ = std::exchange(is_scanning_, true);
  if (is_stale_) return;
  jobs_.start<DeviceScan>(
      [this, names = names_, inotify = inotify_ ? inotify_->file().get() : -1](
          const loop::Job&) -> Result<DeviceScan> { return scan_and_watch(names, inotify); },
      [this](Result<DeviceScan> found) {
        is_scanning_ = false;
        if (!found.ok()) return timer_.after(kDeviceRetryDelay);
        if (is_stale_) scan();
        on_scan_(std::move(found).value());
      });
}

// Runs on the thread of a job.
DeviceScan DeviceMonitor::scan_and_watch(std::vector<std::string> names, int inotify) {
  const std::set<int> before = std::exchange(watches_, {});
  const auto add_watch = [&](const std::string& directory, uint32_t events) {
    const int added = inotify_add_watch(inotify, directory.c_str(), events);
    if (added >= 0) watches_.insert(added);
    return added >= 0;
  };
  board::DeviceScanHooks hooks;
  hooks.watch = [&](const std::string& directory) { add_watch(directory, kDeviceEvents); };
  hooks.resolve_cdi = [&](const std::string& name) -> std::optional<std::vector<std::string>> {
    for (const std::string parent : {"/etc", "/var/run"}) {
      if (!add_watch(parent + "/cdi", kDeviceEvents | IN_CLOSE_WRITE))
        add_watch(parent, IN_CREATE | IN_MOVED_TO | IN_MASK_ADD);
    }
    runtime::ContainerEdits edits;
    // With any other error, the task gets this node, and fails with the reason.
    const Status resolved = cdi::resolve({name}, edits);
    if (!resolved.ok() && resolved.error().code == Errc::kNotFound) return std::nullopt;
    std::vector<std::string> paths;
    for (runtime::DeviceNode& node : edits.nodes) paths.push_back(std::move(node.host_path));
    return paths;
  };
  DeviceScan found = board::scan_devices(std::move(names), hooks);
  for (const int old : before) {
    if (!watches_.contains(old)) inotify_rm_watch(inotify, old);
  }
  return found;
}

}  // namespace es::daemon
