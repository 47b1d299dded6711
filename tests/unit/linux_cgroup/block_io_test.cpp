// The sums of io.stat, for a card below the device mapper and a USB disk.

#include "platform/linux/cgroup/block_io.h"

#include "doctest/doctest.h"
#include "tests/unit/linux_cgroup/directory.h"

namespace es::cgroup {
namespace {

TEST_CASE("a write counts once, and only for its disk") {
  const Directory sysfs;
  std::filesystem::create_directories(sysfs.path + "/dev/block");
  for (const auto& [number, name] :
       {std::pair("179:0", "mmcblk0"), std::pair("8:0", "sda"), std::pair("254:0", "dm-0")}) {
    std::filesystem::create_directories(sysfs.path + "/block/" + name + "/slaves");
    std::filesystem::create_symlink(sysfs.path + "/block/" + name,
                                    sysfs.path + "/dev/block/" + number);
  }
  sysfs.write("block/dm-0/slaves/mmcblk0p2", "");
  const char* const text =
      "7:0 \n"
      "179:0 rbytes=1 wbytes=20 rios=1 wios=1 dbytes=9000 dios=1\n"
      "254:0 rbytes=1 wbytes=20 rios=1 wios=1 dbytes=9000 dios=1\n"
      "8:0 rbytes=2 wbytes=300 rios=1 wios=1 dbytes=0 dios=0\n";
  CHECK(sum_io_stat(text, "", sysfs.path).read_bytes == 3);
  CHECK(sum_io_stat(text, "", sysfs.path).written_bytes == 320);
  CHECK(sum_io_stat(text, "mmcblk0", sysfs.path).written_bytes == 20);
  CHECK(sum_io_stat(text, "mmcblk1", sysfs.path).written_bytes == 0);
}

}  // namespace
}  // namespace es::cgroup
