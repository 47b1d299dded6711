#include "platform/linux/os/mount_table.h"

#include <doctest.h>
#include <sys/sysmacros.h>

namespace es::os {

TEST_CASE("the lines of a mount table") {
  const struct {
    const char* line;
    const char* entry;
  } rows[] = {
      {"20 1 179:2 / / rw - ext4 /dev/root rw", "179:2|/|ext4|/dev/root|rw"},
      {"21 20 0:40 / /mnt/my\\040share rw shared:4 master:1 - nfs4 nas:/a rw,hard",
       "0:40|/mnt/my share|nfs4|nas:/a|rw,hard"},
      {"22 20 0:41 / /mnt/a\\040-\\040b rw - tmpfs  rw,size=4k",
       "0:41|/mnt/a - b|tmpfs||rw,size=4k"},
      {"23 20 0:42 / /mnt/cut rw", ""},
      {"24 - ext4 /dev/sda1 rw", ""},
  };
  for (const auto& row : rows) {
    std::string text;
    for (const MountEntry& one : parse_mountinfo(std::string(row.line) + "\n"))
      text += std::to_string(major(one.device)) + ":" + std::to_string(minor(one.device)) + "|" +
              one.mount_point + "|" + one.type + "|" + one.source + "|" + one.super_options;
    CHECK(text == row.entry);
  }
}

}  // namespace es::os
