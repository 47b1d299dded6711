#pragma once
// Reads a tree that a hostile task may change at any moment. These functions never follow a link,
// open only regular files and directories, and leave their times of access alone. They block.

#include <sys/stat.h>

#include <string>

#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/mirrors/blocks.h"
#include "platform/linux/mirrors/entry.h"
#include "platform/linux/mirrors/record.h"

namespace es::mirrors {

timespec to_timespec(WallTime time);
// Returns the type, size, inode and times, and whether it is linked.
Entry entry_of(const struct stat& info);
// Returns true for the local file systems on which a store to a clean mapped page sets the ctime. tmpfs
// never cleans a page, and others are not known to.
bool has_reliable_change_times(int file);

// A file of any type, opened with O_PATH.
struct Node {
  os::FileHandle handle;
  struct stat info = {};

  // Errors: kInvalid if there is no such file, kIo.
  static Result<Node> open(const layers::RootedDir& root, const std::string& path);

  uint32_t type() const { return info.st_mode & S_IFMT; }
  // Errors: kInvalid unless it is a regular file or `flags` has O_DIRECTORY; kIo.
  Result<os::FileHandle> reopen(int flags) const;
  // `reopened` only makes it faster. Errors: kIo, kLimit.
  Result<Attributes> attributes(const os::FileHandle& reopened = {}) const;
};

// Reaches the files of a tree by their paths, and keeps the directory of the last one open for the next.
// The errors of all functions but open() name the file: kIo; kLimit for a path that is too long.
class FileFinder {
 public:
  // `root` outlives this object.
  explicit FileFinder(const layers::RootedDir& root) : root_(root) {}

  // Errors: as for Node::open().
  Result<Node> open(const std::string& path);
  // These three return false or something empty if there is no such file.
  Result<bool> stat(const std::string& path, struct stat& info);
  Result<std::string> link_target(const std::string& path);
  Result<os::FileHandle> open_directory(const std::string& path);
  // Returns the directory of the file, and its name, which points into `path`. Errors: as for open().
  Result<std::pair<int, const char*>> locate(const std::string& path);
  // Call this when a directory may have been removed.
  void forget() { parent_ = {}; }

 private:
  const layers::RootedDir& root_;
  std::string parent_path_;
  os::FileHandle parent_;
};

// Returns the first data between `from` and `size`; {size, size} if there is none. Errors: kIo.
Result<Extent> next_extent(int file, uint64_t from, uint64_t size);

}  // namespace es::mirrors
