#pragma once
// NodeDevices: the devices of this node, as the agent uses and reports them. It tells the host which
// names to look for, and damps devices that flap, because each return of a device restarts a
// container and is written to the cards of all managers.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/agent/effects.h"
#include "core/agent/local_task.h"
#include "core/model/restart_policy.h"
#include "core/model/task_devices.h"

namespace es::agent {

// A device may appear this often without delay, and once more for each kDeviceFlapDecay. Then it
// must stay for one second before it counts, and each time twice as long, up to kDeviceFlapDecay.
// So it causes no more starts than a crash loop.
constexpr int64_t kFreeDeviceFlaps = 10;
constexpr Duration kDeviceFlapDecay = kMaxRestartBackoff;

class NodeDevices {
 public:
  void set_scan(DeviceScan scan);
  // Takes the names that services use. A leader that sends them also wants the inventory.
  void set_requested(std::vector<std::string> names);
  // Nothing is reported until the new leader has sent its names.
  void session_opened() { is_wanted_ = is_reported_ = false; }

  // Call this after each of the above, and after each change of `tasks`. Returns when to call it
  // again.
  Instant advance(Instant now, const std::map<TaskId, LocalTask>& tasks,
                  std::vector<Effect>& effects);

  const DeviceInventory& inventory() const { return inventory_; }
  // Returns a number that changes when any of the devices goes, returns or changes, and is not 0.
  // Returns 0 if the host has not looked for all of them yet.
  uint64_t fingerprint(const DeviceList& devices) const;

  bool has_unreported() const {
    return is_wanted_ && !is_reported_ && scan_ && scan_->names == watched_;
  }
  std::optional<DeviceInventory> take_inventory();

 private:
  struct Flaps {
    uint64_t state = 0;          // of the devices with this key in the last scan; 0: none
    Instant counts_at = kNever;  // when that state takes effect; kNever: it has
    Instant forgotten_at{0};     // kDeviceFlapDecay later for each appearance
    bool is_damped = false;
  };

  void count_flaps(Instant now, std::vector<Effect>& effects);
  void update_inventory();

  std::vector<std::string> requested_;
  std::vector<std::string> watched_;  // as the host was told; sorted
  std::optional<DeviceScan> scan_;
  bool has_new_names_ = false;  // scan_ has looked for other names than the one before it
  Instant due_ = kNever;        // when scan_ must be applied, or applied again
  std::map<std::string, Flaps> flaps_;
  std::vector<FoundDevice> present_;  // those of the scans that have taken effect
  DeviceInventory inventory_;
  bool is_wanted_ = false;
  bool is_reported_ = false;
};

}  // namespace es::agent
