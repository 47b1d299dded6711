#include "core/agent/node_devices.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/hash.h"

namespace es::agent {
namespace {

// What stays the same when a device returns under another number. A USB device can have several
// paths, and two without a serial number have the same key; these flap together.
std::string flap_key_of(const NodeDevice& device) {
  if (!device.vendor_id.empty())
    return device.vendor_id + ":" + device.product_id + " " + device.serial_number;
  return !device.aliases.empty() && has_identity(device.aliases.front()) ? device.aliases.front()
                                                                         : device.path;
}

uint64_t flap_state_of(const FoundDevice& found) {
  Hash64 hash;
  hash.add(found.instance);
  hash.add(found.device.path);
  for (const std::string& alias : found.device.aliases) hash.add(alias);
  return hash.value();
}

Duration flap_delay(Instant now, Instant forgotten_at) {
  const int64_t excess = (forgotten_at - now).ns / kDeviceFlapDecay.ns + 1 - kFreeDeviceFlaps;
  if (forgotten_at <= now || excess < 0) return {};
  return std::min(seconds(int64_t{1} << std::min<int64_t>(excess, 16)), kDeviceFlapDecay);
}

}  // namespace

void NodeDevices::set_scan(DeviceScan scan) {
  has_new_names_ = has_new_names_ || !scan_ || scan_->names != scan.names;
  scan_ = std::move(scan);
  due_ = Instant{0};
}

void NodeDevices::set_requested(std::vector<std::string> names) {
  requested_ = std::move(names);
  is_wanted_ = true;
}

Instant NodeDevices::advance(Instant now, const std::map<TaskId, LocalTask>& tasks,
                             std::vector<Effect>& effects) {
  // Without a leader, and during an update, tasks name devices that are not among the requested.
  std::set<std::string_view> names(requested_.begin(), requested_.end());
  for (const auto& [id, local] : tasks) {
    if (!wants_to_run(local.task) && !owns_process(local.container)) continue;
    for (const DeviceMapping& device : local.devices.named) names.insert(device.host);
  }
  if (!std::ranges::equal(names, watched_)) {
    watched_ = std::vector<std::string>(names.begin(), names.end());
    effects.emplace_back(WatchDevices{watched_});
  }
  if (now >= due_) {
    count_flaps(now, effects);
    update_inventory();
  }
  return due_;
}

void NodeDevices::count_flaps(Instant now, std::vector<Effect>& effects) {
  std::map<std::string, uint64_t> states;
  for (const FoundDevice& found : scan_->devices)
    states[flap_key_of(found.device)] += flap_state_of(found);
  for (auto one = flaps_.begin(); one != flaps_.end();) {
    Flaps& flaps = one->second;
    if (!states.contains(one->first)) flaps.state = 0;
    const bool is_useless = flaps.forgotten_at <= now || flaps_.size() > 2 * kMaxNodeDevices;
    one = flaps.state == 0 && is_useless ? flaps_.erase(one) : std::next(one);
  }
  // A device that appears because a service has named it does not flap.
  const bool is_exempt = std::exchange(has_new_names_, false);
  due_ = kNever;
  for (const auto& [key, state] : states) {
    Flaps& flaps = flaps_[key];
    if (std::exchange(flaps.state, state) != state) {
      const Duration delay = flap_delay(now, flaps.forgotten_at);
      flaps.counts_at = is_exempt ? kNever : now + delay;
      if (!std::exchange(flaps.is_damped, delay.ns > 0) && delay.ns > 0) {
        effects.emplace_back(LogRecord{LogLevel::kWarn,
                                       "agent",
                                       "a device keeps disconnecting; check its cable and power",
                                       {{"device", key}}});
      }
    }
    if (now >= flaps.counts_at) {
      flaps.counts_at = kNever;
      flaps.forgotten_at = std::max(flaps.forgotten_at, now) + kDeviceFlapDecay;
    }
    due_ = earlier(due_, flaps.counts_at);
  }
}

// A device that is gone counts at once. One that has changed stays as it was until it has settled.
void NodeDevices::update_inventory() {
  const auto is_settling = [this](const FoundDevice& found) {
    const auto flaps = flaps_.find(flap_key_of(found.device));
    return flaps != flaps_.end() && flaps->second.state != 0 && flaps->second.counts_at != kNever;
  };
  std::vector<FoundDevice> before = std::exchange(present_, {});
  for (const FoundDevice& found : scan_->devices) {
    if (!is_settling(found)) present_.push_back(found);
  }
  for (FoundDevice& found : before) {
    if (is_settling(found)) present_.push_back(std::move(found));
  }
  // The order must not depend on what is settling, or that alone would be written.
  std::map<std::string_view, const NodeDevice*> by_path;
  for (const FoundDevice& found : present_) by_path.emplace(found.device.path, &found.device);
  DeviceInventory inventory;
  for (const auto& [path, device] : by_path) inventory.devices.push_back(*device);
  for (const std::string& name : scan_->names) {
    if (find_device(inventory, name) == nullptr) inventory.missing.push_back(name);
  }
  is_reported_ = is_reported_ && inventory == inventory_;
  inventory_ = std::move(inventory);
}

uint64_t NodeDevices::fingerprint(const DeviceList& devices) const {
  Hash64 hash;
  for (const DeviceMapping& wanted : devices) {
    if (!scan_ || !std::ranges::binary_search(scan_->names, wanted.host)) return 0;
    const NodeDevice* const device = find_device(inventory_, wanted.host);
    const auto found = std::ranges::find_if(present_, [&](const FoundDevice& one) {
      return device != nullptr && one.device.path == device->path;
    });
    hash.add(found == present_.end() ? 0 : found->instance + 1);
  }
  return hash.value() | 1;
}

std::optional<DeviceInventory> NodeDevices::take_inventory() {
  if (!has_unreported()) return std::nullopt;
  is_reported_ = true;
  return inventory_;
}

}  // namespace es::agent
