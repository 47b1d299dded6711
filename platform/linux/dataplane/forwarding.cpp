#include "platform/linux/dataplane/forwarding.h"

#include <string_view>
#include <utility>
#include <vector>

#include "core/base/text.h"
#include "platform/linux/dataplane/names.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"

namespace es::dataplane {

namespace {

constexpr const char* kForwarding = "forwarding";
// Since Linux 6.17, this lets one device forward IPv6.
constexpr const char* kForceForwarding = "force_forwarding";
constexpr const char* kAcceptRa = "accept_ra";  // router advertisements (RFC 4861)
constexpr const char* kAll = "all";             // the switch for all devices
constexpr const char* kDefault = "default";     // new devices begin with this

std::string devices_of(Family family) {
  return std::string("/proc/sys/net/") + (family == Family::kIpv6 ? "ipv6" : "ipv4") + "/conf";
}

std::string setting_of(Family family, const std::string& device, const char* name = kForwarding) {
  return devices_of(family) + "/" + device + "/" + name;
}

bool is_on(const std::string& setting) {
  return os::read_small_file(setting).value_or("").starts_with('1');
}

// A device may be gone by now.
Status write_setting(const std::string& setting, const char* value) {
  const Status written = os::write_small_file(setting, value);
  return written.ok() || os::exists(setting) ? written : Status();
}

enum class TaskDevices { kSkip, kInclude };

// Includes "default", but not "all".
std::vector<std::string> device_names(Family family, TaskDevices tasks) {
  std::vector<std::string> names;
  os::DirectoryReader devices(devices_of(family));
  while (const dirent* one = devices ? devices.next() : nullptr) {
    const std::string_view name = one->d_name;
    if (name != kAll && (tasks == TaskDevices::kInclude || !is_for_tasks(name)))
      names.emplace_back(name);
  }
  return names;
}

// Writes conf/all/forwarding, and puts back what the kernel changes with it. When forwarding goes
// on, the kernel also drops the default routes from router advertisements, unless accept_ra is 2.
Status switch_ipv6(const char* value) {
  std::vector<std::pair<std::string, const char*>> after;
  for (const std::string& device : device_names(Family::kIpv6, TaskDevices::kInclude)) {
    const std::string forwarding = setting_of(Family::kIpv6, device);
    after.emplace(after.begin(), forwarding, is_on(forwarding) ? "1" : "0");
    if (const auto forced = setting_of(Family::kIpv6, device, kForceForwarding); is_on(forced))
      after.emplace(after.begin(), forced, "1");
    if (const auto accept_ra = setting_of(Family::kIpv6, device, kAcceptRa); is_on(accept_ra)) {
      ES_CHECK(write_setting(accept_ra, "2"));
      after.emplace_back(accept_ra, "1");
    }
  }
  Status switched = write_setting(setting_of(Family::kIpv6, kAll), value);
  for (const auto& [setting, before] : after)
    static_cast<void>(write_setting(setting, before).ok());
  return switched;
}

}  // namespace

Forwarding::Forwarding(loop::Loop& loop, std::string path, bool has_ipv6, bool was_started,
                       std::function<void()> changed)
    : path_(std::move(path)),
      has_ipv6_(has_ipv6),
      saved_(os::read_small_file(path_).value_or("")),
      watch_(loop, forwarding_changes(), std::move(changed)) {
  if (saved_.empty() && !was_started) return;
  original_.emplace();
  for (const std::string_view line : split_nonempty(saved_, '\n')) {
    const auto [setting, value] = cut_at(line, ' ');
    (*original_)[std::string(setting)] = value == "1";
  }
}

bool Forwarding::owns_ipv6() const {
  return original_ && original_->contains(setting_of(Family::kIpv6, kAll));
}

// We switch nothing off that is in original_, so such a setting is off by the will of others.
void Forwarding::read_settings() {
  const bool is_first = !original_;
  if (is_first) original_.emplace();
  std::vector<std::string> settings;
  for (const std::string& device : device_names(Family::kIpv4, TaskDevices::kSkip))
    settings.push_back(setting_of(Family::kIpv4, device));
  if (owns_ipv6()) settings.push_back(setting_of(Family::kIpv6, kDefault));
  // A device that has forwarded may return, and its owner then writes a 1 that we cannot notice.
  std::erase_if(*original_, [](const auto& one) { return !one.second && !os::exists(one.first); });
  for (const std::string& setting : settings) {
    const bool is_set = is_on(setting);
    if (is_first || !is_set) (*original_)[setting] = is_set;
  }
}

// A device that appeared later has got the default.
bool Forwarding::was_on(Family family, const std::string& device) const {
  auto found = original_->find(setting_of(family, device));
  if (found == original_->end()) found = original_->find(setting_of(family, kDefault));
  return found != original_->end() && found->second;
}

// True if another program has enabled forwarding for all devices.
bool Forwarding::is_router(Family family) const {
  if (!is_on(setting_of(family, kAll))) return false;
  return family == Family::kIpv4 || !owns_ipv6() ||
         (is_on(setting_of(family, kDefault)) && !was_on(family, kDefault));
}

const std::map<Family, std::set<std::string>>& Forwarding::devices_of_others() {
  if (others_ && !watch_.has_changes()) return *others_;
  static_cast<void>(watch_.restart().ok());  // first, or a change could be missed
  is_started_ = false;
  read_settings();
  auto& devices = others_.emplace();
  for (const Family family : families(has_ipv6_)) {
    if (is_router(family)) continue;
    std::set<std::string>& names = devices[family];
    for (const std::string& device : device_names(family, TaskDevices::kSkip)) {
      const bool forwards = family == Family::kIpv4
                                ? was_on(family, device)
                                : is_on(setting_of(family, device, kForceForwarding));
      if (forwards && device != kDefault) names.insert(device);
    }
  }
  return devices;
}

Status Forwarding::start(bool needs_ipv6) {
  ES_ASSERT(original_.has_value());
  if (std::exchange(needs_ipv6_, needs_ipv6) != needs_ipv6) is_started_ = false;
  if (is_started_) return {};
  if (!needs_ipv6) release_ipv6();
  ES_CHECK(switch_on());
  is_started_ = true;
  return watch_.restart();
}

void Forwarding::release_ipv6() {
  if (owns_ipv6() && is_on(setting_of(Family::kIpv6, kAll)) && !is_router(Family::kIpv6))
    static_cast<void>(switch_ipv6("0").ok());
  for (const char* device : {kAll, kDefault}) original_->erase(setting_of(Family::kIpv6, device));
}

Status Forwarding::switch_on() {
  const bool lacks_ipv6 = has_ipv6_ && needs_ipv6_ && !is_on(setting_of(Family::kIpv6, kAll));
  for (const char* device : {kAll, kDefault}) {
    const std::string setting = setting_of(Family::kIpv6, device);
    if (lacks_ipv6) (*original_)[setting] = is_on(setting);
  }
  std::string text;
  for (const auto& [setting, is_set] : *original_) text += setting + (is_set ? " 1\n" : " 0\n");
  if (text != saved_) ES_CHECK(os::write_file_atomically(path_, text, 0600));
  saved_ = std::move(text);
  if (lacks_ipv6) ES_CHECK(switch_ipv6("1"));
  if (is_router(Family::kIpv4)) return {};
  // Each new task causes a call, so the devices of tasks are read only if all were switched off.
  const bool has_default = is_on(setting_of(Family::kIpv4, kDefault));
  for (const std::string& device :
       device_names(Family::kIpv4, has_default ? TaskDevices::kSkip : TaskDevices::kInclude)) {
    const std::string setting = setting_of(Family::kIpv4, device);
    if (!is_on(setting)) ES_CHECK(write_setting(setting, "1"));
  }
  return {};
}

void Forwarding::stop() {
  if (!original_) return;
  release_ipv6();
  if (!is_router(Family::kIpv4)) {
    for (const std::string& device : device_names(Family::kIpv4, TaskDevices::kSkip)) {
      if (!was_on(Family::kIpv4, device))
        static_cast<void>(write_setting(setting_of(Family::kIpv4, device), "0").ok());
    }
  }
  static_cast<void>(os::remove_file(path_).ok());
  original_.reset();
  others_.reset();
  saved_.clear();
}

}  // namespace es::dataplane
