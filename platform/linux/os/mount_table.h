#pragma once
// The mount table of a process, as in proc_pid_mountinfo(5).

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace es::os {

struct MountEntry {
  uint64_t device = 0;      // as `st_dev`; its major number is 0 for Btrfs, tmpfs and NFS
  std::string mount_point;  // see plain_mount_point()
  std::string type;
  std::string source;  // may be empty
  std::string super_options;
  std::string root = {};  // the directory of the file system that is mounted there
};

// Returns the text of the table; empty after an error. `process` is a PID or "self".
std::string read_mountinfo(const std::string& process = "self");

// Keeps the order, in which a mount hides the earlier ones at its path. Skips malformed lines.
std::vector<MountEntry> parse_mountinfo(std::string_view text);

// Decodes a path of this table or of fstab(5), which both write a space as \040. The result has no
// slash that is doubled or last, except for the root, "/".
std::string plain_mount_point(std::string_view field);

}  // namespace es::os
