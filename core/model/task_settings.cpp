#include "core/model/task_settings.h"

#include <algorithm>
#include <utility>

#include "core/base/amount.h"
#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/dependency.h"

namespace es {
namespace {

constexpr size_t kMaxSettingElementBytes = 512;
// The kernel has 12 bits for a major number, and 20 for a minor number.
constexpr uint64_t kMaxDeviceNumber = (1 << 20) - 1;

bool is_setting_word(std::string_view text, std::string_view punctuation) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return is_alphanumeric(c) || punctuation.find(c) != punctuation.npos;
  });
}

bool is_device_permissions(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return (c == 'r' || c == 'w' || c == 'm') && text.find(c) == text.rfind(c);
  });
}

// Returns the path without repeated and final slashes; empty if it cannot be that of a device.
std::string checked_device_path(std::string_view text) {
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' '; };
  if (!text.starts_with('/') || std::ranges::any_of(text, is_control)) return {};
  std::string path;
  for (const std::string_view part : split_nonempty(text, '/')) {
    const bool has_stray_colon = part.find(':') != part.npos && path.find("/by-") == path.npos;
    if (part == "." || part == ".." || has_stray_colon) return {};
    path.append("/").append(part);
  }
  return path;
}

// The Container Device Interface's "vendor.com/class=name".
bool is_cdi_name(std::string_view text) {
  const auto [kind, name] = cut_at(text, '=');
  const auto [vendor, device_class] = cut_at(kind, '/');
  return is_setting_word(vendor, "._-") && is_alphanumeric(vendor.front()) &&
         is_setting_word(device_class, "._-") && is_setting_word(name, "._-:");
}

Status add_device_mapping(std::string_view text, bool is_shared,
                          std::vector<DeviceMapping>& devices) {
  ES_TRY(DeviceMapping added, parse_device(text));
  bool is_listed = false;
  for (DeviceMapping& other : devices) {
    if (other.host == added.host) {
      other.is_shared = other.is_shared || is_shared;
      is_listed = is_listed || other.container == added.container ||
                  (is_shared && added.container == added.host);
    } else if (!added.is_cdi() && other.container == added.container) {
      return invalid("two devices would be " + shortened(added.container) +
                     " in the container; give one of them another path");
    }
  }
  added.is_shared = is_shared;
  if (!is_listed) devices.push_back(std::move(added));
  return {};
}

bool read_device_number(std::string_view text, std::optional<uint32_t>& number) {
  if (text == "*") return true;
  const Result<uint64_t> parsed = parse_count(text);
  if (!parsed.ok() || *parsed > kMaxDeviceNumber) return false;
  number = static_cast<uint32_t>(*parsed);
  return true;
}

Status add_device_rule(std::string_view text, std::vector<DeviceRule>& rules) {
  const std::vector<std::string_view> words = split_nonempty(text, ' ');
  DeviceRule rule;
  if (words.size() != 3 || (words[0] != "a" && words[0] != "b" && words[0] != "c") ||
      !read_device_number(cut_at(words[1], ':').first, rule.major_number) ||
      !read_device_number(cut_at(words[1], ':').second, rule.minor_number) ||
      !is_device_permissions(words[2])) {
    return invalid("write a rule as TYPE MAJOR:MINOR PERMISSIONS, such as \"c 188:* rwm\"");
  }
  rule.type = words[0].front();
  rule.permissions = words[2];
  rules.push_back(std::move(rule));
  return {};
}

Status add_security_option(std::string_view text, TaskSettings& settings) {
  // Docker accepts both separators.
  const auto [key, value] = cut_at(text, text.find('=') == text.npos ? ':' : '=');
  if (key == "no-new-privileges") {
    if (!value.empty() && value != "true" && value != "false")
      return invalid("no-new-privileges is true or false");
    settings.no_new_privileges = value != "false";
  } else if (key == "seccomp") {
    if (value != "unconfined" && value != "builtin")
      return invalid("other seccomp profiles are not supported; use seccomp=builtin or unconfined");
    settings.seccomp_unconfined = value == "unconfined";
  } else if (key == "apparmor" && is_setting_word(value, "._-/")) {
    settings.apparmor_profile = value == "unconfined" ? "" : value;
  } else if (key == "label") {
    if (value != "disable")
      return invalid("containers have no SELinux labels; use label=disable, or remove the option");
  } else if (key == "systempaths" && value == "unconfined") {
    settings.system_paths_unconfined = true;
  } else {
    return invalid(
        "use no-new-privileges, seccomp=unconfined, apparmor=PROFILE, label=disable or "
        "systempaths=unconfined");
  }
  return {};
}

Status add_setting_element(std::string_view name, std::string_view text, TaskSettings& settings) {
  if (text.size() > kMaxSettingElementBytes)
    return invalid("an element can have at most " + std::to_string(kMaxSettingElementBytes) +
                   " bytes");
  if (name == kDeviceRulesLabel) return add_device_rule(text, settings.device_rules);
  if (name == kSecurityOptLabel) return add_security_option(text, settings);
  if (name == kCreateHostPathsLabel) {
    if (!text.starts_with('/')) return invalid("use the absolute sources of bind mounts");
    settings.created_host_paths.emplace_back(text);
    return {};
  }
  if (name != kGroupAddLabel)
    return add_device_mapping(text, name == kSharedDevicesLabel, settings.devices);
  if (!is_setting_word(text, "._-"))
    return invalid("use names or numbers of the node's groups, such as dialout,gpio");
  settings.host_groups.emplace_back(text);
  return {};
}

Status apply_task_setting(std::string_view name, std::string_view value, TaskSettings& settings) {
  if (name == kPrivilegedLabel) {
    if (value != "true" && value != "false") return invalid("use true or false");
    settings.privileged = value == "true";
  } else if (name == kPidLabel) {
    if (value != "host") return invalid("use host; tasks cannot share processes with each other");
    settings.host_pid = true;
  } else if (name == kIpcLabel) {
    if (value != "host" && value != "none" && value != "private" && value != "shareable")
      return invalid("use host, private, shareable or none; tasks share memory only through host");
    if (value == "host") settings.ipc = IpcMode::kHost;
    if (value == "none") settings.ipc = IpcMode::kNone;
  } else if (name == kShmSizeLabel) {
    ES_TRY(settings.shm_bytes, parse_size(value));
    // For a tmpfs, 0 means no limit.
    if (settings.shm_bytes == 0) return invalid("use a size above 0, such as 128m");
  } else if (name == kMemorySwapLabel) {
    const Result<int64_t> bytes = value == "-1" ? Result<int64_t>(-1) : parse_size(value);
    if (!bytes.ok()) return invalid("use a size for memory and swap together, such as 1g, or -1");
    settings.memory_and_swap_bytes = *bytes;
  } else if (name == kNetworkModeLabel) {
    const bool names_service = value.starts_with(kServiceNetworkPrefix) &&
                               is_service_name(value.substr(kServiceNetworkPrefix.size()));
    if (value != "host" && value != "none" && !names_service)
      return invalid("use host, none or service:NAME");
  } else {
    const std::vector<std::string_view> elements = split_nonempty(value, ',');
    if (elements.empty() || elements.size() > kMaxSettingElements)
      return invalid("use a list of 1 to " + std::to_string(kMaxSettingElements) +
                     " elements, separated by commas");
    for (const std::string_view one : elements)
      ES_CHECK(add_setting_element(name, trimmed(one), settings));
  }
  return {};
}

}  // namespace

Result<DeviceMapping> parse_device(std::string_view text) {
  DeviceMapping device;
  if (is_cdi_name(text)) {
    device.host = text;
    return device;
  }
  if (const size_t colon = text.rfind(':');
      colon != text.npos && is_device_permissions(text.substr(colon + 1))) {
    device.permissions = text.substr(colon + 1);
    text = text.substr(0, colon);
  }
  const size_t colon = text.find(":/");
  device.host = checked_device_path(text.substr(0, colon));
  device.container = colon == text.npos ? device.host : checked_device_path(text.substr(colon + 1));
  if (device.host.empty() || device.container.empty() || text.find(',') != text.npos) {
    return invalid(
        "write a device as HOST[:CONTAINER][:rwm] with absolute paths, such as "
        "/dev/ttyUSB0:/dev/ttyACM0:rw, or as a CDI name, such as vendor.com/class=name");
  }
  return device;
}

Status check_task_setting(std::string_view name, std::string_view value) {
  if ((name == kDevicesLabel || name == kSharedDevicesLabel) && value.contains('*'))
    return invalid("a device cannot have a pattern; name it as `edgeswarm device ls` does");
  TaskSettings settings;
  return apply_task_setting(name, value, settings);
}

TaskSettings task_settings_of(const Labels& labels) {
  TaskSettings settings;
  if (labels.empty()) return settings;
  for (const char* name : {kDevicesLabel, kSharedDevicesLabel, kDeviceRulesLabel, kGroupAddLabel,
                           kPrivilegedLabel, kPidLabel, kIpcLabel, kShmSizeLabel, kMemorySwapLabel,
                           kSecurityOptLabel, kCreateHostPathsLabel}) {
    const auto label = labels.find(name);
    if (label == labels.end()) continue;
    TaskSettings changed = settings;
    if (apply_task_setting(name, label->second, changed).ok()) settings = std::move(changed);
  }
  return settings;
}

std::string_view network_owner_of(const Labels& container_labels) {
  if (container_labels.empty()) return {};
  const auto mode = container_labels.find(kNetworkModeLabel);
  if (mode == container_labels.end() || !mode->second.starts_with(kServiceNetworkPrefix)) return {};
  return std::string_view(mode->second).substr(kServiceNetworkPrefix.size());
}

}  // namespace es
