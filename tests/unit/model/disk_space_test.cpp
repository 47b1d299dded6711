#include "core/model/disk_space.h"

#include <tuple>

#include "doctest/doctest.h"

namespace es {

TEST_CASE("the scarcer of bytes and inodes decides whether there is room") {
  using enum Room;
  const std::tuple<const char*, DiskSpace, Room> cases[] = {
      {"a tenth is enough", {1'000, 100, 1'000, 100}, kEnough},
      {"few bytes", {1'000, 99, 1'000, 900}, kLow},
      {"hardly any inodes", {1'000, 900, 1'000, 49}, kCritical},
      {"a large disk needs no tenth",
       {1'000'000'000'000, 1'000'000'000, 60'000'000, 100'000},
       kEnough},
      {"Btrfs and FAT count no inodes", {1'000, 500, 0, 0}, kEnough},
      {"FUSE may tell nothing", {}, kEnough}};
  for (const auto& [name, disk, room] : cases) CHECK_MESSAGE(disk.room() == room, name);
}

}  // namespace es
