#pragma once
// Gives each disk-label of edgeswarm.conf a line in /etc/fstab
// (docs/guide/data/volumes.md#usb-disks).

#include <string>
#include <vector>

#include "core/base/result.h"

namespace es::client::cli {

// Adds the lines that are missing, and has systemd mount those disks. It never changes or removes a
// line, and formats nothing. Errors: kIo.
Status add_disk_mounts(const std::vector<std::string>& labels);

}  // namespace es::client::cli
