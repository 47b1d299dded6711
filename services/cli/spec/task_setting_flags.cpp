// The flags that write the labels of core/model/task_settings.h.

#include <algorithm>
#include <array>

#include "core/base/text.h"
#include "core/model/task_settings.h"
#include "services/cli/args/values.h"
#include "services/cli/spec/flag.h"
#include "services/json/json.h"
#include "services/json/lenient.h"

namespace es::cli {

namespace {

// An empty value removes the label.
void write_setting_label(Json& spec, const char* label, const std::string& value) {
  Json& holder = container(spec);
  if (!value.empty())
    holder["Labels"][label] = value;
  else if (json::member(holder, "Labels").is_object())
    holder["Labels"].erase(label);
}

Status set_setting_label(Json& spec, const char* label, const std::string& value) {
  if (!value.empty()) ES_CHECK(check_task_setting(label, value));
  write_setting_label(spec, label, value);
  return {};
}

std::vector<std::string> setting_elements(Json& spec, const char* label) {
  const std::string list =
      json::text_of(json::member(json::member(container(spec), "Labels"), label));
  std::vector<std::string> elements;
  for (const std::string_view one : split_nonempty(list, ',')) elements.emplace_back(trimmed(one));
  return elements;
}

// Elements with the same key replace each other.
std::string_view setting_key(std::string_view label, std::string_view element) {
  return label == kSecurityOptLabel ? element.substr(0, element.find_first_of("=:")) : element;
}

Status remove_setting(Json& spec, const char* label, const std::string& text) {
  std::vector<std::string> kept;
  for (const std::string& one : setting_elements(spec, label)) {
    if (setting_key(label, one) != setting_key(label, text)) kept.push_back(one);
  }
  write_setting_label(spec, label, joined_with(kept, ","));
  return {};
}

// If the list has the element, it stays as it is, so that the tasks are not replaced.
Status add_setting(Json& spec, const char* label, const std::string& text) {
  ES_CHECK(check_task_setting(label, text));
  if (std::ranges::count(setting_elements(spec, label), text) > 0) return {};
  ES_CHECK(remove_setting(spec, label, text));
  std::vector<std::string> elements = setting_elements(spec, label);
  elements.push_back(text);
  return set_setting_label(spec, label, joined_with(elements, ","));
}

// Removes the devices that have `path` in the container, or with `or_on_host` also on the host.
void remove_devices_at(Json& spec, const std::string& path, bool or_on_host) {
  std::vector<std::string> removed_hosts;  // their marks as shared would grant them again
  for (const char* label : {kDevicesLabel, kSharedDevicesLabel}) {
    std::vector<std::string> kept;
    const std::vector<std::string> marks = removed_hosts;
    for (const std::string& one : setting_elements(spec, label)) {
      const DeviceMapping device = parse_device(one).value_or({});
      if (device.container == path || ((or_on_host || device.is_cdi()) && device.host == path))
        removed_hosts.push_back(device.host);
      else if (std::ranges::count(marks, one) == 0)
        kept.push_back(one);
    }
    write_setting_label(spec, label, joined_with(kept, ","));
  }
}

Status add_device_to(Json& spec, const char* label, const std::string& text) {
  ES_TRY(const DeviceMapping device, parse_device(text));
  if (std::ranges::count(setting_elements(spec, label), text) > 0) return {};
  remove_devices_at(spec, device.is_cdi() ? device.host : device.container, false);
  return add_setting(spec, label, text);
}

Status remove_device(Json& spec, const std::string& text) {
  ES_TRY(const DeviceMapping device, parse_device(text));
  const bool has_one_path = device.is_cdi() || device.host == device.container;
  remove_devices_at(spec, has_one_path ? device.host : device.container, has_one_path);
  return {};
}

constexpr std::array kTaskSettingFlags{
    SpecFlag{"privileged", "", "Give the container all capabilities and all devices of its node",
             [](Json& spec, const std::string& text) -> Status {
               ES_TRY(const bool is_set, parse_bool(text));
               return set_setting_label(spec, kPrivilegedLabel, is_set ? "true" : "");
             }},
    SpecFlag{"pid", "MODE", "PID namespace: host, or \"\" for one of its own",
             [](Json& spec, const std::string& text) {
               return set_setting_label(spec, kPidLabel, text);
             }},
    SpecFlag{"ipc", "MODE", "IPC namespace: private, host or none (default private)",
             [](Json& spec, const std::string& text) {
               return set_setting_label(spec, kIpcLabel, text);
             }},
    SpecFlag{"shm-size", "BYTES", "Size of /dev/shm (default 64m)",
             [](Json& spec, const std::string& text) {
               return set_setting_label(spec, kShmSizeLabel, text);
             }},
};

constexpr std::array kTaskSettingListFlags{
    SpecListFlag{"device", 0, "DEVICE", "a device of the node", "PATH",
                 [](Json& spec, const std::string& text) {
                   return add_device_to(spec, kDevicesLabel, text);
                 },
                 remove_device, ": HOST[:CONTAINER][:rwm], or a CDI name"},
    SpecListFlag{"shared-device", 0, "DEVICE", "a device that other tasks may use, too", "PATH",
                 [](Json& spec, const std::string& text) {
                   return add_device_to(spec, kSharedDevicesLabel, text);
                 },
                 remove_device},
    SpecListFlag{"device-cgroup-rule", 0, "RULE", "a rule that allows devices", "RULE",
                 [](Json& spec, const std::string& text) {
                   return add_setting(spec, kDeviceRulesLabel, text);
                 },
                 [](Json& spec, const std::string& text) {
                   return remove_setting(spec, kDeviceRulesLabel, text);
                 },
                 ", for example 'c 188:* rw'"},
    SpecListFlag{
        "host-group", 0, "GROUP", "a supplementary group of the node", "GROUP",
        [](Json& spec, const std::string& text) { return add_setting(spec, kGroupAddLabel, text); },
        [](Json& spec, const std::string& text) {
          return remove_setting(spec, kGroupAddLabel, text);
        },
        ", for example dialout"},
    SpecListFlag{"security-opt", 0, "OPTION", "a security option", "NAME",
                 [](Json& spec, const std::string& text) {
                   return add_setting(spec, kSecurityOptLabel, text);
                 },
                 [](Json& spec, const std::string& text) {
                   return remove_setting(spec, kSecurityOptLabel, text);
                 },
                 ", for example no-new-privileges"},
};

}  // namespace

std::span<const SpecFlag> task_setting_flags() { return kTaskSettingFlags; }
std::span<const SpecListFlag> task_setting_list_flags() { return kTaskSettingListFlags; }

}  // namespace es::cli
