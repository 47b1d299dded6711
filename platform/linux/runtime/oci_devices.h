#pragma once
// Creates the members of an OCI bundle that give a container its devices.

#include "core/base/json_writer.h"
#include "platform/linux/runtime/oci_config.h"

namespace es::runtime {

// True if the node is a read-only bind mount of the host's, which still allows to write to the
// device. Outside /dev, a new node would be on the root file system, which may be `nodev`. And the
// kernel opens a pseudoterminal only through its own file.
bool is_bind_mounted(const DeviceNode& node, const ports::ContainerConfig& config);

// Writes "devices" of "linux": the nodes that the OCI runtime creates.
void write_device_nodes(JsonWriter& out, const ports::ContainerConfig& config,
                        const BundleInfo& info);
// Writes "devices" of "resources": the devices that the container may open. The OCI runtime turns
// it into the allow list of cgroup v1, or the eBPF program of cgroup v2.
void write_device_rules(JsonWriter& out, const TaskSettings& settings, const BundleInfo& info);
// Writes "hooks", if a CDI device has some.
void write_hooks(JsonWriter& out, const ContainerEdits& edits);

}  // namespace es::runtime
