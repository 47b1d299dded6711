// The flags that write the labels of core/model/task_settings.h.

#include <algorithm>

#include "core/base/text.h"
#include "core/model/task_settings.h"
#include "services/client/spec/flag.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"

namespace es::client {

namespace {

// An empty value removes the label.
void write_setting_label(const char* label, Json& spec, const std::string& value) {
  Json& holder = container(spec);
  if (!value.empty())
    holder["Labels"][label] = value;
  else if (json::member(holder, "Labels").is_object())
    holder["Labels"].erase(label);
}

Status set_setting_label(const char* label, Json& spec, const std::string& value) {
  if (!value.empty()) ES_CHECK(check_task_setting(label, value));
  write_setting_label(label, spec, value);
  return {};
}

std::vector<std::string> setting_elements(const char* label, Json& spec) {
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

Status remove_setting(const char* label, Json& spec, const std::string& text) {
  std::vector<std::string> kept;
  for (const std::string& one : setting_elements(label, spec)) {
    if (setting_key(label, one) != setting_key(label, text)) kept.push_back(one);
  }
  write_setting_label(label, spec, joined_with(kept, ","));
  return {};
}

// If the list has the element, it stays as it is, so that the tasks are not replaced.
Status add_setting(const char* label, Json& spec, const std::string& text) {
  ES_CHECK(check_task_setting(label, text));
  if (std::ranges::count(setting_elements(label, spec), text) > 0) return {};
  ES_CHECK(remove_setting(label, spec, text));
  std::vector<std::string> elements = setting_elements(label, spec);
  elements.push_back(text);
  return set_setting_label(label, spec, joined_with(elements, ","));
}

// Removes the devices that have `path` in the container, or with `or_on_host` also on the host.
void remove_devices_at(Json& spec, const std::string& path, bool or_on_host) {
  std::vector<std::string> removed_hosts;  // their marks as shared would grant them again
  for (const char* label : {kDevicesLabel, kSharedDevicesLabel}) {
    std::vector<std::string> kept;
    const std::vector<std::string> marks = removed_hosts;
    for (const std::string& one : setting_elements(label, spec)) {
      const DeviceMapping device = parse_device(one).value_or({});
      if (device.container == path || ((or_on_host || device.is_cdi()) && device.host == path))
        removed_hosts.push_back(device.host);
      else if (std::ranges::count(marks, one) == 0)
        kept.push_back(one);
    }
    write_setting_label(label, spec, joined_with(kept, ","));
  }
}

Status add_device_to(const char* label, Json& spec, const std::string& text) {
  ES_TRY(const DeviceMapping device, parse_device(text));
  if (std::ranges::count(setting_elements(label, spec), text) > 0) return {};
  remove_devices_at(spec, device.is_cdi() ? device.host : device.container, false);
  return add_setting(label, spec, text);
}

Status remove_device(Json& spec, const std::string& text) {
  ES_TRY(const DeviceMapping device, parse_device(text));
  const bool has_one_path = device.is_cdi() || device.host == device.container;
  remove_devices_at(spec, has_one_path ? device.host : device.container, has_one_path);
  return {};
}

}  // namespace

std::vector<SpecFlag> task_setting_flags() {
  return {
      {"privileged", "", "Give the container all capabilities and all devices of its node",
       [](Json& spec, const std::string& text) -> Status {
         ES_TRY(const bool is_set, parse_bool(text));
         return set_setting_label(kPrivilegedLabel, spec, is_set ? "true" : "");
       }},
      {"pid", "MODE", "PID namespace: host, or \"\" for one of its own",
       std::bind_front(set_setting_label, kPidLabel)},
      {"ipc", "MODE", "IPC namespace: private, host or none (default private)",
       std::bind_front(set_setting_label, kIpcLabel)},
      {"shm-size", "BYTES", "Size of /dev/shm (default 64m)",
       std::bind_front(set_setting_label, kShmSizeLabel)},
  };
}

std::vector<SpecListFlag> task_setting_list_flags() {
  return {
      {"device", 0, "DEVICE", "a device of the node", "PATH",
       std::bind_front(add_device_to, kDevicesLabel), remove_device,
       ": HOST[:CONTAINER][:rwm], or a CDI name"},
      {"shared-device", 0, "DEVICE", "a device that other tasks may use, too", "PATH",
       std::bind_front(add_device_to, kSharedDevicesLabel), remove_device},
      {"device-cgroup-rule", 0, "RULE", "a rule that allows devices", "RULE",
       std::bind_front(add_setting, kDeviceRulesLabel),
       std::bind_front(remove_setting, kDeviceRulesLabel), ", for example 'c 188:* rw'"},
      {"host-group", 0, "GROUP", "a supplementary group of the node", "GROUP",
       std::bind_front(add_setting, kGroupAddLabel),
       std::bind_front(remove_setting, kGroupAddLabel), ", for example dialout"},
      {"security-opt", 0, "OPTION", "a security option", "NAME",
       std::bind_front(add_setting, kSecurityOptLabel),
       std::bind_front(remove_setting, kSecurityOptLabel), ", for example no-new-privileges"},
  };
}

}  // namespace es::client
