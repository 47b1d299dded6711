#pragma once
// TaskSettings: what a task may use of its node. Docker's API has no fields for this in a service,
// so the settings are container labels of its specification
// (docs/internals/design/tasks.md#labels). Only those count: the labels of an image never do. Lists
// are separated by commas.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/model/meta.h"

namespace es {

// Each element is HOST[:CONTAINER][:PERMISSIONS], or a CDI name.
constexpr const char* kDevicesLabel = "edgeswarm.devices";
// The same, for devices that other tasks may use at the same time. An element that is just the HOST
// of one in kDevicesLabel marks that one.
constexpr const char* kSharedDevicesLabel = "edgeswarm.shared-devices";
constexpr const char* kDeviceRulesLabel = "edgeswarm.device-cgroup-rules";  // "c 188:* rw"
constexpr const char* kGroupAddLabel = "edgeswarm.group-add";               // "dialout,997"
constexpr const char* kPrivilegedLabel = "edgeswarm.privileged";            // "true", "false"
constexpr const char* kPidLabel = "edgeswarm.pid";                          // "host"
constexpr const char* kIpcLabel = "edgeswarm.ipc";  // "host", "private", "shareable", "none"
constexpr const char* kShmSizeLabel = "edgeswarm.shm-size";          // "128m"
constexpr const char* kMemorySwapLabel = "edgeswarm.memswap-limit";  // "1g", "-1"
constexpr const char* kSecurityOptLabel = "edgeswarm.security-opt";  // "seccomp=unconfined"
// "host", "none", or kServiceNetworkPrefix and the name of a service.
constexpr const char* kNetworkModeLabel = "edgeswarm.network-mode";
constexpr std::string_view kServiceNetworkPrefix = "service:";

// The sources of bind mounts that the node creates as directories if they are missing.
constexpr const char* kCreateHostPathsLabel = "edgeswarm.create-host-paths";

constexpr size_t kMaxSettingElements = 64;  // of each list

struct DeviceMapping {
  // The absolute path of a device, of a link to one or of a directory of them, without "." and ".."
  // and without a final '/'. Or a CDI name, "vendor.com/class=name".
  std::string host;
  std::string container;            // an absolute path; empty for a CDI name
  std::string permissions = "rwm";  // read, write, mknod: at least one
  bool is_shared = false;

  bool is_cdi() const { return !host.starts_with('/'); }
  bool operator==(const DeviceMapping&) const = default;
};

// An entry of the device controller's allow list.
struct DeviceRule {
  char type = 'a';  // 'c': character devices; 'b': block devices; 'a': both
  // Not set: any. The C library has macros with the names "major" and "minor".
  std::optional<uint32_t> major_number;
  std::optional<uint32_t> minor_number;
  std::string permissions = "rwm";

  bool operator==(const DeviceRule&) const = default;
};

enum class IpcMode : uint8_t {
  kPrivate,
  kHost,  // the node's IPC namespace and /dev/shm
  kNone,  // private, without /dev/shm
};

struct TaskSettings {
  std::vector<DeviceMapping> devices;
  std::vector<DeviceRule> device_rules;
  std::vector<std::string> host_groups;  // names of the node's groups, or numbers
  std::vector<std::string> created_host_paths;
  bool privileged = false;
  bool host_pid = false;  // the node's PID namespace
  IpcMode ipc = IpcMode::kPrivate;
  int64_t shm_bytes = 64 << 20;  // the size of /dev/shm
  // For a task with a limit of memory: that and its swap together. -1: any; 0: it gets no swap.
  int64_t memory_and_swap_bytes = 0;
  bool no_new_privileges = false;
  bool seccomp_unconfined = false;
  bool system_paths_unconfined = false;  // nothing in /proc and /sys is masked or read-only
  std::string apparmor_profile;          // empty: none

  bool operator==(const TaskSettings&) const = default;
};

// Parses an element of kDevicesLabel. A path may contain colons only below a directory such as
// by-id or by-path, where udev writes them. Errors: kInvalid.
Result<DeviceMapping> parse_device(std::string_view text);

// Checks the value of one of the labels above. Errors: kInvalid, without the name of the label.
Status check_task_setting(std::string_view name, std::string_view value);

// Returns the settings in the container labels of a specification. A malformed label, which only an
// earlier version can have stored, has no effect. For kNetworkModeLabel, see is_attached_to().
TaskSettings task_settings_of(const Labels& labels);

// A guest runs in the network namespace of another service, its owner
// (docs/internals/design/networks.md#guests). Returns the name of the owner, which points into the
// labels; empty if they are not those of a guest.
std::string_view network_owner_of(const Labels& container_labels);

}  // namespace es
