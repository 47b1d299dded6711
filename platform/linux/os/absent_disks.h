#pragma once
// AbsentDisks: the mount points that /etc/fstab lists without `noauto`, and that lack their file
// system now. Such a directory looks like an empty one, and what is written to it goes to the card.

#include <string>
#include <string_view>
#include <vector>

namespace es::os {

class AbsentDisks {
 public:
  AbsentDisks() = default;
  // Takes texts as in fstab(5) and proc_pid_mountinfo(5). A mount whose block device has been removed
  // counts as absent.
  AbsentDisks(std::string_view fstab, std::string_view mountinfo);

  // Returns those of this machine; none if it cannot tell. It looks up only the paths at which
  // nothing is mounted.
  static AbsentDisks read();

  // Returns the mount point that is `path` or is above it; empty if there is none. It follows no
  // links in `path`, which is absolute and normalized.
  std::string mount_point_of(std::string_view path) const;
  bool empty() const { return mount_points_.empty(); }
  bool operator==(const AbsentDisks&) const = default;

 private:
  std::vector<std::string> mount_points_;  // as listed, and with their links resolved
};

}  // namespace es::os
