#pragma once
// Reads a tree that a hostile task may change at any moment. These functions never follow a link,
// open only regular files and directories, and leave their times of access alone. They block.

#include <sys/stat.h>

#include <string>

#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/mirrors/record.h"
#include "platform/linux/mirrors/tree_index.h"
#include "platform/linux/os/cancellation.h"

namespace es::mirrors {

timespec to_timespec(WallTime time);
// Returns the type, size, inode and times.
Entry entry_of(const struct stat& info);

// Returns the entries of the tree, without attributes and blocks. Of several names of a file, all but
// the first are hard links. `known` saves reading symbolic links again, which counts as an access.
// Errors: kIo, kLimit, kPrecondition if cancelled.
Result<Entries> scan_tree(const layers::RootedDir& root, const Entries& known,
                          const os::Cancellation& cancellation);

// A file of any type, opened with O_PATH.
struct Node {
  os::FileHandle handle;
  struct stat info = {};

  // Errors: kInvalid if there is no such file, kIo.
  static Result<Node> open(const layers::RootedDir& root, const std::string& path);

  uint32_t type() const { return info.st_mode & S_IFMT; }
  // Errors: kInvalid unless it is a regular file or `flags` has O_DIRECTORY; kIo.
  Result<os::FileHandle> reopen(int flags) const;
  // Errors: kIo, kLimit.
  Result<Attributes> attributes() const;
};

// Returns the first data between `from` and `size`; {size, size} if there is none. Errors: kIo.
Result<Extent> next_extent(int file, uint64_t from, uint64_t size);

}  // namespace es::mirrors
