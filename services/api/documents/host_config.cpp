#include "services/api/documents/host_config.h"

#include "core/base/text.h"
#include "core/model/stack.h"
#include "core/model/task_settings.h"
#include "services/json/json.h"

namespace es::api {

void add_task_settings(const TaskSpec& spec, json::Json& host_config) {
  const Labels& labels = spec.container.labels;
  const TaskSettings settings = task_settings_of(labels);
  host_config["Devices"] = json::Json::array();
  for (const DeviceMapping& device : settings.devices) {
    json::Json& out = host_config[device.is_cdi() ? "DeviceRequests" : "Devices"].emplace_back();
    if (device.is_cdi()) {
      out["Driver"] = "cdi";
      out["DeviceIDs"].push_back(device.host);
      continue;
    }
    out["PathOnHost"] = device.host;
    out["PathInContainer"] = device.container;
    out["CgroupPermissions"] = device.permissions;
  }
  for (const auto& [name, label] :
       {std::pair("DeviceCgroupRules", kDeviceRulesLabel), {"SecurityOpt", kSecurityOptLabel}}) {
    const std::string list = label_value(labels, label);
    json::Json& out = host_config[name];
    if (!check_task_setting(label, list).ok()) continue;
    for (const std::string_view one : split_nonempty(list, ','))
      out.push_back(std::string(trimmed(one)));
  }
  json::Json& groups = host_config["GroupAdd"];
  for (const auto* list : {&spec.container.groups, &settings.host_groups}) {
    for (const std::string& group : *list) groups.push_back(group);
  }
  host_config["Privileged"] = settings.privileged;
  host_config["PidMode"] = settings.host_pid ? "host" : "";
  host_config["IpcMode"] = settings.ipc == IpcMode::kPrivate ? "private"
                           : settings.ipc == IpcMode::kHost  ? "host"
                                                             : "none";
  host_config["ShmSize"] = settings.shm_bytes;
}

}  // namespace es::api
