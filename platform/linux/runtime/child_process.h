#pragma once
// Starts a process that keeps running after this one. It gets its own session, default signal
// handling, and only the files that are passed to it.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::runtime {

// The first descriptor after standard input, output and error.
constexpr int kFirstPassedFd = 3;

// Opens a null device for a standard stream of the OCI runtime. It is not the node's /dev/null,
// because crun (1.8.1 and 1.21) makes the container's user the owner of these streams. Errors: kIo.
Result<os::FileHandle> open_null_device();

// `files` get the numbers 3, 4, 5…, and -1 skips one; 0, 1 and 2 are that device; all others are
// closed. The environment contains only PATH. Returns the process id, which is also the id of its
// process group. Errors: kIo.
Result<int> spawn_child(const std::string& program, const std::vector<std::string>& arguments,
                        const std::vector<int>& files);

}  // namespace es::runtime
