#include "platform/linux/runtime/oci_devices.h"

#include <algorithm>
#include <set>

namespace es::runtime {

namespace {

void write_device_number(JsonWriter& out, char type, const DeviceRule& rule) {
  out.member("type", std::string_view(&type, 1));
  if (rule.major_number) out.member("major", int64_t{*rule.major_number});
  if (rule.minor_number) out.member("minor", int64_t{*rule.minor_number});
}

// For the type 'a', cgroup v1 would ignore the numbers and permissions, and allow everything.
void write_allowed_device(JsonWriter& out, const DeviceRule& rule) {
  for (const char type : {'b', 'c'}) {
    if (rule.type != type && rule.type != 'a') continue;
    out.begin_object();
    out.member("allow", true);
    write_device_number(out, type, rule);
    out.member("access", rule.permissions);
    out.end_object();
  }
}

// The OCI runtime would create the node in the host's directory.
bool is_below_bind_mount(const DeviceNode& node, const ports::ContainerConfig& config) {
  return std::ranges::any_of(config.mounts, [&](const Mount& mount) {
    return mount.type == MountType::kBind &&
           (node.path + "/").starts_with(normalized_path(mount.target) + "/");
  });
}

}  // namespace

bool is_bind_mounted(const DeviceNode& node, const ports::ContainerConfig& config) {
  constexpr uint32_t kPseudoterminalMajor = 136;
  if (node.host_path.empty()) return false;
  return !node.path.starts_with("/dev/") ||
         (node.rule.type == 'c' && node.rule.major_number == kPseudoterminalMajor &&
          !is_below_bind_mount(node, config));
}

void write_device_nodes(JsonWriter& out, const ports::ContainerConfig& config,
                        const BundleInfo& info) {
  if (info.edits.nodes.empty()) return;
  out.begin_array("devices");
  for (const DeviceNode& node : info.edits.nodes) {
    if (is_bind_mounted(node, config) || is_below_bind_mount(node, config)) continue;
    out.begin_object();
    out.member("path", node.path);
    write_device_number(out, node.rule.type, node.rule);
    out.member("fileMode", int64_t{node.mode});
    out.member("uid", int64_t{node.uid});
    out.member("gid", int64_t{node.gid});
    out.end_object();
  }
  out.end_array();
}

void write_device_rules(JsonWriter& out, const TaskSettings& settings, const BundleInfo& info) {
  // Docker's list, and /dev/net/tun, which only some versions of the runtimes add. They all add the
  // terminals, and allow mknod for all devices.
  constexpr uint32_t kDefaults[][2] = {{1, 3}, {1, 5}, {1, 7}, {1, 8},
                                       {1, 9}, {5, 0}, {5, 1}, {10, 200}};
  out.begin_array("devices");
  out.begin_object();
  out.member("allow", settings.privileged);
  out.member("access", "rwm");
  out.end_object();
  if (!settings.privileged) {
    for (const auto& numbers : kDefaults) write_allowed_device(out, {'c', numbers[0], numbers[1]});
    for (const DeviceNode& node : info.edits.nodes) write_allowed_device(out, node.rule);
    for (const DeviceRule& rule : info.edits.rules) write_allowed_device(out, rule);
    for (const DeviceRule& rule : settings.device_rules) write_allowed_device(out, rule);
  }
  out.end_array();
}

void write_hooks(JsonWriter& out, const ContainerEdits& edits) {
  if (edits.hooks.empty()) return;
  std::set<std::string> stages;
  for (const ContainerEdits::Hook& hook : edits.hooks) stages.insert(hook.stage);
  out.begin_object("hooks");
  for (const std::string& stage : stages) {
    out.begin_array(stage);
    for (const ContainerEdits::Hook& hook : edits.hooks) {
      if (hook.stage != stage) continue;
      out.begin_object();
      out.member("path", hook.path);
      if (!hook.args.empty()) out.member_texts("args", hook.args);
      if (!hook.env.empty()) out.member_texts("env", hook.env);
      if (hook.timeout_s > 0) out.member("timeout", hook.timeout_s);
      out.end_object();
    }
    out.end_array();
  }
  out.end_object();
}

}  // namespace es::runtime
