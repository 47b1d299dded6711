#include "platform/linux/cgroup/host.h"

#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/mount_table.h"

namespace es::cgroup {

namespace {

// Controllers with 0 in the last column of /proc/cgroups: compiled in, but disabled.
std::set<std::string, std::less<>> disabled_controllers(std::string_view proc_cgroups) {
  std::set<std::string, std::less<>> names;
  for (const std::string_view line : split_nonempty(proc_cgroups, '\n')) {
    const auto columns = split_nonempty(line, '\t');
    if (columns.size() == 4 && columns[3] == "0") names.emplace(columns[0]);
  }
  return names;
}

void read_unified_controllers(Host& host, const std::string& root) {
  const auto text = os::read_small_file(root + host.unified + "/cgroup.controllers");
  if (!text.ok()) return;
  const std::string_view names = trimmed(*text);
  if (host.layout == Layout::kHybrid) {
    if (!names.empty()) host.hidden_mount = host.unified;
    return;
  }
  for (const std::string_view name : split_nonempty(names, ' '))
    host.controllers[std::string(name)] = host.unified;
}

}  // namespace

Host detect(std::string_view mountinfo, std::string_view proc_cgroups, const std::string& root) {
  Host host;
  const auto disabled = disabled_controllers(proc_cgroups);
  for (const os::MountEntry& mount : os::parse_mountinfo(mountinfo)) {
    if (mount.type == "cgroup" || mount.type == "cgroup2")
      host.hierarchies.insert(mount.mount_point);
    if (mount.type == "cgroup2") host.unified = mount.mount_point;
    if (mount.type != "cgroup") continue;
    for (const std::string_view option : split_nonempty(mount.super_options, ',')) {
      const bool is_controller =
          option != "rw" && option != "ro" && option.find('=') == std::string::npos;
      if (is_controller && !disabled.contains(option))
        host.controllers.emplace(option, mount.mount_point);
    }
  }
  const bool v1 = !host.controllers.empty();
  const bool v2 = !host.unified.empty();
  host.layout = v1 && v2 ? Layout::kHybrid : v1 ? Layout::kV1 : v2 ? Layout::kV2 : Layout::kNone;
  if (v2) read_unified_controllers(host, root);
  return host;
}

Host detect(const std::string& root) {
  return detect(os::read_small_file(root + "/proc/self/mountinfo", 1 << 20).value_or(""),
                os::read_small_file(root + "/proc/cgroups").value_or(""), root);
}

std::string describe(const Host& host) {
  if (host.layout == Layout::kNone) return "no cgroups";
  std::string text = host.layout == Layout::kV2 ? "cgroup v2" : "cgroup v1";
  if (host.layout == Layout::kHybrid) text += " and v2 (hybrid)";
  if (!host.hidden_mount.empty()) {
    text += "; crun does not support " + host.hidden_mount +
            ", so it runs in a mount namespace without it";
  }
  return text;
}

std::string_view no_cgroups_reason() {
  return "no task can run on this node: its daemon sees no cgroup file system "
         "(`ip netns exec` hides /sys/fs/cgroup; `nsenter --net=/run/netns/NAME` does not)";
}

std::vector<std::string> controller_warnings(const Host& host) {
  if (host.layout == Layout::kNone) return {std::string(no_cgroups_reason())};
  std::vector<std::string> missing;
  for (const char* name : {"cpu", "pids"}) {
    if (!host.has(name))
      missing.push_back("the " + std::string(name) +
                        " controller is off: its limits are not enforced");
  }
  return missing;
}

}  // namespace es::cgroup
