#pragma once
// Finds the files that processes can change without an event: the kernel reports neither a store to a
// shared mapping nor a write with native AIO, until the file is closed.

#include <cstdint>
#include <functional>
#include <string>

#include "core/base/result.h"

namespace es::mirrors {

// Calls `visit` for each regular file of the device that a process has open for writing, or has mapped
// as shared, with a link in /proc that leads to it. Blocks. Errors: kIo if a process cannot be examined.
Status visit_open_files(uint64_t device, const std::function<void(const std::string& link)>& visit);

}  // namespace es::mirrors
