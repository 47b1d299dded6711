#include "platform/linux/os/card.h"

#include "doctest/doctest.h"
#include "tests/unit/linux_cgroup/directory.h"

namespace es::os {

TEST_CASE("only an SD card with the kernel's queue gets a short one") {
  struct Disk {
    const char *name, *type, *scheduler, *max_kb;
    const char* expected;
  };
  const Disk disks[] = {{"mmcblk0", "SD\n", "none [mq-deadline] bfq\n", "512", "4 128"},
                        {"mmcblk1", "MMC\n", "none [mq-deadline] bfq\n", "512", "128 512"},
                        {"mmcblk2", "SD\n", "none mq-deadline [bfq]\n", "512", "128 512"},
                        {"mmcblk3", "SD\n", "none [mq-deadline] bfq\n", "64", "4 64"},
                        {"sda", "0\n", "none [mq-deadline] bfq\n", "512", "128 512"},
                        {"sdb", "0\n", "none [mq-deadline] bfq\n", "512", "4 128"}};
  const cgroup::Directory sysfs;
  for (const Disk& disk : disks) {
    const std::string directory = std::string("block/") + disk.name;
    sysfs.write(directory + "/device/type", disk.type);
    sysfs.write(directory + "/queue/scheduler", disk.scheduler);
    sysfs.write(directory + "/queue/nr_requests", "128");
    sysfs.write(directory + "/queue/max_sectors_kb", disk.max_kb);
  }
  for (const std::string& card : cards("sdb", sysfs.path)) CHECK(shorten_queue(card).ok());
  for (const Disk& disk : disks) {
    const std::string queue = std::string("block/") + disk.name + "/queue/";
    CAPTURE(queue);
    // Unlike sysfs, a plain file keeps the end of its former text.
    const std::string requests = sysfs.read(queue + "nr_requests");
    CHECK((requests.starts_with('4') ? "4" : requests) + " " +
              sysfs.read(queue + "max_sectors_kb") ==
          disk.expected);
  }
}

}  // namespace es::os
