#pragma once
// Finds the device nodes that a container gets. Called at each start, because the number behind a
// link such as /dev/serial/by-id/… changes when its device is plugged in again.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/task_settings.h"

namespace es::runtime {

struct DeviceNode {
  std::string path;       // in the container
  std::string host_path;  // empty: only a CDI specification describes the device
  DeviceRule rule;        // 'c' or 'b', with both numbers
  uint32_t mode = 0666;   // the permission bits
  uint32_t uid = 0;
  uint32_t gid = 0;
};

// What devices add to a container, in the terms of the Container Device Interface.
struct ContainerEdits {
  struct Mount {
    std::string type;
    std::string source;
    std::string target;
    std::vector<std::string> options;
  };
  struct Hook {
    std::string stage;  // of the OCI runtime specification: "createContainer"
    std::string path;
    std::vector<std::string> args;
    std::vector<std::string> env;
    int64_t timeout_s = 0;  // 0: none
  };
  std::vector<DeviceNode> nodes;  // with different paths
  std::vector<std::string> env;   // "KEY=value"; replaces the container's
  std::vector<Mount> mounts;
  std::vector<Hook> hooks;
  std::vector<std::string> groups;  // numbers
  std::vector<DeviceRule> rules;    // for devices that are not among `nodes`

  // No effect if there is a node with that path.
  void add(DeviceNode node);
};

// Adds the edits of the devices with these CDI names. Errors: one that names the device.
using CdiResolver = Status (*)(const std::vector<std::string>& names, ContainerEdits& edits);

// Describes the device at `host_path`, following links. `path` is left empty. Errors: kNotFound,
// kInvalid if it is another kind of file, kIo.
Result<DeviceNode> inspect_device(const std::string& host_path);

// Returns the devices of the settings; for a privileged container, also all in /dev. Without
// `resolve_cdi`, no CDI name is known. Errors: those of inspect_device() and `resolve_cdi`; kLimit.
Result<ContainerEdits> resolve_devices(const TaskSettings& settings, CdiResolver resolve_cdi);

}  // namespace es::runtime
