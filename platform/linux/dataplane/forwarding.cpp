#include "platform/linux/dataplane/forwarding.h"

#include <string>
#include <string_view>
#include <vector>

#include "platform/linux/os/file.h"
#include "platform/linux/os/directory.h"

namespace es::dataplane {

namespace {

constexpr const char* kForwards = "forwarding";
constexpr const char* kBelieves = "accept_ra";  // what routers say about themselves (RFC 4861)
constexpr const char* kAll = "all";             // the switch for all devices
constexpr const char* kFuture = "default";      // new devices begin with this

std::string devices_of(Family family) {
  return std::string("/proc/sys/net/") + (family == Family::kIpv6 ? "ipv6" : "ipv4") + "/conf";
}

std::string setting_of(Family family, const std::string& device, const char* name) {
  return devices_of(family) + "/" + device + "/" + name;
}

bool is_on(Family family, const char* device) {
  return os::read_small_file(setting_of(family, device, kForwards)).value_or("").starts_with('1');
}

// Of single devices, and that for future ones. Changes only those with the value `before`, if there
// is one, and returns them.
Result<std::vector<std::string>> set_devices(Family family, const char* name,
                                             std::string_view before, const char* after) {
  std::vector<std::string> changed;
  os::DirectoryReader devices(devices_of(family));
  while (const dirent* one = devices ? devices.next() : nullptr) {
    const std::string device = one->d_name;
    const std::string setting = setting_of(family, device, name);
    if (device == kAll || !os::read_small_file(setting).value_or("").starts_with(before)) continue;
    const Status set = os::write_small_file(setting, after);
    if (!set.ok() && os::exists(setting)) return set.error();  // or the device is gone
    changed.push_back(device);
  }
  return changed;
}

// A router believes no other one, so the kernel would forget the default route of this node. With 2
// instead of 1, it does not.
Status start_forwarding_ipv6() {
  ES_TRY(const auto believing, set_devices(Family::kIpv6, kBelieves, "1", "2"));
  ES_CHECK(os::write_small_file(setting_of(Family::kIpv6, kAll, kForwards), "1"));
  ES_CHECK(set_devices(Family::kIpv6, kForwards, "1", "0"));
  for (const std::string& device : believing)
    static_cast<void>(os::write_small_file(setting_of(Family::kIpv6, device, kBelieves), "1").ok());
  return {};
}

}  // namespace

bool is_router(Family family) { return is_on(family, family == Family::kIpv6 ? kFuture : kAll); }

Status start_forwarding(Family family) {
  if (family == Family::kIpv6) return is_on(family, kAll) ? Status() : start_forwarding_ipv6();
  if (is_on(family, kFuture)) return {};
  ES_CHECK(set_devices(family, kForwards, "", "1"));
  return {};
}

void stop_forwarding(Family family) {
  if (is_router(family)) return;
  if (family == Family::kIpv6)
    static_cast<void>(os::write_small_file(setting_of(family, kAll, kForwards), "0").ok());
  else if (is_on(family, kFuture))
    static_cast<void>(set_devices(family, kForwards, "", "0").ok());
}

}  // namespace es::dataplane
