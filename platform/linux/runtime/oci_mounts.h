#pragma once
// Creates the member "mounts" of an OCI bundle.

#include "core/base/json_writer.h"
#include "core/base/result.h"
#include "platform/linux/runtime/oci_config.h"

namespace es::runtime {

// True if the kernel can make a mount read-only together with its submounts: since Linux 5.12.
bool has_recursive_read_only();

// Writes Docker's own mounts, then three files in /etc, then the service's mounts, outer
// directories first, and last those of devices. Errors: kInvalid.
Result<std::vector<BindSource>> write_mounts(JsonWriter& out, const ports::ContainerConfig& config,
                                             const BundleInfo& info);

// Returns the paths that write_mounts() covers. The OCI runtime creates those that the image lacks.
std::vector<std::string> mount_points(const ports::ContainerConfig& config);

}  // namespace es::runtime
