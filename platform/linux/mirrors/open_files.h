#pragma once
// Finds the files that processes can change without an event: the kernel reports neither a store to a
// shared mapping nor a write with native AIO, until the file is closed.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/base/result.h"

namespace es::mirrors {

// Gets the number of a file's inode, and a link in /proc that leads to the file.
using OpenFileVisitor = std::function<void(uint64_t inode, const std::string& link)>;

// Calls `visit` for each regular file of the device that a process has open for writing, or has mapped
// as shared. Blocks. Errors: kIo if a process cannot be examined.
Status visit_open_files(uint64_t device, const OpenFileVisitor& visit);

// Searches each device once, at the first question about it.
class OpenInodes {
 public:
  // Returns true if the file was open for writing during that search, or if the search has failed. Blocks.
  bool contains(uint64_t device, uint64_t inode);

 private:
  std::map<uint64_t, std::optional<std::set<uint64_t>>> by_device_;
};

}  // namespace es::mirrors
