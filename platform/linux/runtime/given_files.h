#pragma once
// The secrets and configs of a container. They are in a file system of their own, in the task's
// directory, because the run directory may be on a disk.

#include <cstddef>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/ports/runtime.h"

namespace es::runtime {

// Errors: kIo.
Status write_given_files(const std::string& task_directory,
                         const std::vector<ports::ContainerFile>& files);
// Where the file with this index is on the node.
std::string given_file_path(const std::string& task_directory, size_t index);
// A container keeps the files that it has mounted. No effect if there are none.
void remove_given_files(const std::string& task_directory);

}  // namespace es::runtime
