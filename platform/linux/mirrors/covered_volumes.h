#pragma once
// A mount on top of a volume hides the files of the tasks that run already. A pass, a move or a backup
// would then copy another directory than the one to which these tasks write.

#include <memory>
#include <string>
#include <vector>

#include "platform/linux/loop/jobs.h"
#include "platform/linux/os/mount_table.h"
#include "platform/linux/volumes/freezer.h"

namespace es::mirrors {

// Returns true if the container has a directory of the volume, and not the one that the host has at
// `data_path`, which has no links.
bool is_covered(const std::string& volume, const std::string& data_path,
                const std::vector<os::MountEntry>& host,
                const std::vector<os::MountEntry>& container);

// Blocks the job. Errors: kUnavailable if a running task has a covered directory of the volume.
Status check_not_covered(const loop::Job& job, const std::weak_ptr<volumes::Freezer>& freezer,
                         const std::string& volume, const std::string& data_path);

}  // namespace es::mirrors
