#include "platform/linux/dataplane/forwarding.h"

#include <string>
#include <string_view>
#include <vector>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"

namespace es::dataplane {

namespace {

constexpr const char* kForwarding = "forwarding";
constexpr const char* kAcceptRa = "accept_ra";  // router advertisements (RFC 4861)
constexpr const char* kAll = "all";             // the switch for all devices
constexpr const char* kDefault = "default";     // new devices begin with this

std::string devices_of(Family family) {
  return std::string("/proc/sys/net/") + (family == Family::kIpv6 ? "ipv6" : "ipv4") + "/conf";
}

std::string setting_of(Family family, const std::string& device, const char* name) {
  return devices_of(family) + "/" + device + "/" + name;
}

bool is_on(Family family, const char* device) {
  return os::read_small_file(setting_of(family, device, kForwarding)).value_or("").starts_with('1');
}

// Sets the sysctl `name` of each device, and of "default", to `after`. Changes only those whose
// value starts with `before`, and returns them.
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

// With forwarding on, the kernel ignores router advertisements and drops this node's default route,
// unless accept_ra is 2.
Status start_forwarding_ipv6() {
  ES_TRY(const auto accepting_ra, set_devices(Family::kIpv6, kAcceptRa, "1", "2"));
  ES_CHECK(os::write_small_file(setting_of(Family::kIpv6, kAll, kForwarding), "1"));
  ES_CHECK(set_devices(Family::kIpv6, kForwarding, "1", "0"));
  for (const std::string& device : accepting_ra)
    static_cast<void>(os::write_small_file(setting_of(Family::kIpv6, device, kAcceptRa), "1").ok());
  return {};
}

}  // namespace

bool is_router(Family family) { return is_on(family, family == Family::kIpv6 ? kDefault : kAll); }

Status start_forwarding(Family family) {
  if (family == Family::kIpv6) return is_on(family, kAll) ? Status() : start_forwarding_ipv6();
  if (is_on(family, kDefault)) return {};
  ES_CHECK(set_devices(family, kForwarding, "", "1"));
  return {};
}

void stop_forwarding(Family family) {
  if (is_router(family)) return;
  if (family == Family::kIpv6)
    static_cast<void>(os::write_small_file(setting_of(family, kAll, kForwarding), "0").ok());
  else if (is_on(family, kDefault))
    static_cast<void>(set_devices(family, kForwarding, "", "0").ok());
}

}  // namespace es::dataplane
