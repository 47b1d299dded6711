#pragma once
// Secret mounts: the secrets and configs of a container. They are in a file system of their own, in
// the task's directory, because the run directory may be on a disk.

#include <cstddef>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/ports/runtime.h"

namespace es::runtime {

constexpr const char* kSecretsDirectory = "/files";  // in the task's directory

// Mounts a file system in memory, and writes the files to it. Errors: kIo; kInvalid and kLimit for
// an archive.
Status write_secret_mounts(const std::string& task_directory,
                           const std::vector<ports::ContainerFile>& files);
// Returns the path on the node of the file with this index: the source of its bind mount.
std::string secret_mount_source(const std::string& task_directory,
                                const std::vector<ports::ContainerFile>& files, size_t index);

}  // namespace es::runtime
