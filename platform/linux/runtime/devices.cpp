#include "platform/linux/runtime/devices.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::runtime {

namespace {

// These bound the search in a directory, which blocks the event loop. /dev has a few hundred files.
constexpr int kMaxDeviceDirectoryDepth = 6;
constexpr size_t kMaxDeviceDirectoryEntries = 8'192;

// A container has its own, and any user can write to some of them.
constexpr std::string_view kOwnDeviceFiles[] = {"/dev/console", "/dev/mqueue", "/dev/ptmx",
                                                "/dev/pts", "/dev/shm"};

class DeviceSearch {
 public:
  DeviceSearch(const std::string& permissions, ContainerEdits& edits)
      : permissions_(permissions), edits_(edits) {}

  Status add_directory(const std::string& host, const std::string& container, int depth) {
    os::DirectoryReader directory(host);
    while (const dirent* entry = directory.next()) {
      if (++entries_ > kMaxDeviceDirectoryEntries)
        return over_limit("too many files in " + host + "; name the devices themselves");
      const std::string name = std::string("/") + entry->d_name;
      const std::string path = host + name;
      struct stat info = {};
      if (std::ranges::count(kOwnDeviceFiles, path) > 0 || lstat(path.c_str(), &info) != 0)
        continue;
      if (S_ISDIR(info.st_mode) && depth < kMaxDeviceDirectoryDepth)
        ES_CHECK(add_directory(path, container + name, depth + 1));
      // Only the links of udev name devices. Others, such as /dev/stdin, depend on who reads them.
      if (S_ISLNK(info.st_mode) && host.find("/by-") == host.npos) continue;
      if (auto node = inspect_device(path); node.ok()) add(std::move(*node), container + name);
    }
    return {};
  }

  void add(DeviceNode node, std::string container) {
    node.path = std::move(container);
    node.rule.permissions = permissions_;
    edits_.add(std::move(node));
  }

 private:
  const std::string& permissions_;
  ContainerEdits& edits_;
  size_t entries_ = 0;
};

// Binds the directory itself, so that devices come and go there without a restart. It may then open
// all devices of the same drivers, except where a major number has unrelated ones: mem, tty and misc.
// Returns false for /dev, and for a directory of links, which would lead nowhere in the container.
bool share_directory(const DeviceMapping& device, const std::vector<DeviceNode>& nodes,
                     ContainerEdits& edits) {
  const std::string directory = os::resolved_path(device.host);
  const auto is_inside = [&](const DeviceNode& node) {
    return os::resolved_path(node.host_path).starts_with(directory + "/");
  };
  if (directory == "/dev" || !std::ranges::all_of(nodes, is_inside)) return false;
  edits.mounts.push_back({"bind", directory, device.container, {"bind", "private", "ro", "dev"}});
  for (const DeviceNode& node : nodes) {
    DeviceRule rule = node.rule;
    if (rule.type == 'c' &&
        std::ranges::count(std::array{1u, 4u, 5u, 10u}, *rule.major_number) == 0)
      rule.minor_number.reset();
    if (std::ranges::count(edits.rules, rule) == 0) edits.rules.push_back(std::move(rule));
  }
  return true;
}

Status add_mapped_devices(const DeviceMapping& device, ContainerEdits& edits) {
  ContainerEdits found;
  DeviceSearch search(device.permissions, found);
  struct stat info = {};
  if (stat(device.host.c_str(), &info) == 0 && S_ISDIR(info.st_mode)) {
    ES_CHECK(search.add_directory(device.host, device.container, 0));
    if (found.nodes.empty()) return not_found("there is no device in " + device.host);
    if (share_directory(device, found.nodes, edits)) return {};
  } else {
    ES_TRY(DeviceNode node, inspect_device(device.host));
    search.add(std::move(node), device.container);
  }
  for (DeviceNode& node : found.nodes) edits.add(std::move(node));
  return {};
}

}  // namespace

void ContainerEdits::add(DeviceNode node) {
  if (std::ranges::count(nodes, node.path, &DeviceNode::path) == 0)
    nodes.push_back(std::move(node));
}

Result<DeviceNode> inspect_device(const std::string& host_path) {
  struct stat info = {};
  if (stat(host_path.c_str(), &info) != 0) {
    if (errno == ENOENT) return not_found("device " + host_path + " is not on this node");
    return os::os_error("cannot find device " + host_path);
  }
  if (!S_ISCHR(info.st_mode) && !S_ISBLK(info.st_mode))
    return invalid(host_path + " is not a device; use a bind mount for it");
  DeviceNode node;
  node.host_path = host_path;
  node.rule.type = S_ISCHR(info.st_mode) ? 'c' : 'b';
  node.rule.major_number = major(info.st_rdev);
  node.rule.minor_number = minor(info.st_rdev);
  node.mode = info.st_mode & 0777;
  node.uid = info.st_uid;
  node.gid = info.st_gid;
  return node;
}

Result<ContainerEdits> resolve_devices(const TaskSettings& settings, CdiResolver resolve_cdi) {
  ContainerEdits edits;
  std::vector<std::string> cdi_names;
  for (const DeviceMapping& device : settings.devices) {
    if (device.is_cdi())
      cdi_names.push_back(device.host);
    else
      ES_CHECK(add_mapped_devices(device, edits));
  }
  if (!cdi_names.empty()) {
    if (resolve_cdi == nullptr) return not_found("unknown CDI device " + cdi_names.front());
    ES_CHECK(resolve_cdi(cdi_names, edits));
  }
  if (settings.privileged) ES_CHECK(add_mapped_devices({"/dev", "/dev"}, edits));
  // No node can be made in a shared directory.
  std::erase_if(edits.nodes, [&](const DeviceNode& node) {
    const bool is_shared = std::ranges::any_of(edits.mounts, [&](const auto& mount) {
      return mount.type == "bind" && node.path.starts_with(mount.target + "/");
    });
    if (is_shared) edits.rules.push_back(node.rule);
    return is_shared;
  });
  return edits;
}

}  // namespace es::runtime
