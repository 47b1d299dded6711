// Which lines of /etc/fstab stand for a disk that is absent.

#include "platform/linux/os/absent_disks.h"

#include <unistd.h>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::os {

TEST_CASE("a disk is absent if /etc/fstab lists it, and nothing usable is mounted there") {
  const std::string mountinfo =
      "20 1 0:20 / / rw - overlay overlay rw\n"
      "21 20 0:21 / /media/my\\040disk rw shared:1 - btrfs /dev/sdb rw\n"
      "22 20 0:22 / /media/auto rw - autofs systemd-1 rw\n"
      "23 20 4000:1 / /media/replaced rw - ext4 /dev/sdc rw\n"
      "24 23 0:24 / /media/replaced rw - btrfs /dev/sdd rw\n"
      "25 20 4000:2 / /media/dead rw - ext4 /dev/sde rw\n";
  const struct {
    const char* line;
    const char* path;
    const char* mount_point;
  } rows[] = {
      {"LABEL=USB /media/usb auto nofail 0 0", "/media/usb", "/media/usb"},
      {"LABEL=USB /media/usb auto nofail 0 0", "/media/usb/db", "/media/usb"},
      {"LABEL=USB /media/usb auto nofail 0 0", "/media/usb2", ""},
      {"LABEL=USB /media/usb auto nofail 0 0", "/media", ""},
      {"  LABEL=USB\t/media//usb/\text4", "/media/usb", "/media/usb"},
      {"nas:/export /media/nas nfs _netdev 0 0", "/media/nas/db", "/media/nas"},
      {"LABEL=USB /media/a\\040b auto nofail", "/media/a b/db", "/media/a b"},
      {"LABEL=USB /media/usb auto nofail,noauto 0 0", "/media/usb", ""},
      {"LABEL=USB /media/usb ext4 noauto_da_alloc 0 0", "/media/usb", "/media/usb"},
      {" #LABEL=USB /media/usb auto nofail 0 0", "/media/usb", ""},
      {"/swapfile /swap swap sw 0 0", "/swap", ""},
      {"/dev/root / ext4 defaults 0 1", "/srv", ""},
      {"LABEL=USB /media/my\\040disk/ btrfs nofail 0 0", "/media/my disk", ""},
      {"LABEL=USB /media/auto auto x-systemd.automount 0 0", "/media/auto", ""},
      {"LABEL=USB /media/replaced auto nofail 0 0", "/media/replaced", ""},
      {"LABEL=USB /media/dead auto nofail 0 0", "/media/dead",
       exists("/sys/dev/block") ? "/media/dead" : ""},
  };
  for (const auto& row : rows) {
    CAPTURE(std::string(row.line));
    CHECK(AbsentDisks(row.line, mountinfo).mount_point_of(row.path) == row.mount_point);
    CHECK(AbsentDisks(row.line, "").empty());  // without /proc, nothing is known
  }
}

TEST_CASE("a mount point of /etc/fstab may be a link") {
  const layers::TempDir directory;
  const std::string link = directory.path() + "/link";
  const std::string target = resolved_path(directory.path()) + "/usb";
  REQUIRE(make_directories(target, 0700).ok());
  REQUIRE(symlink("usb", link.c_str()) == 0);
  const std::string fstab = "LABEL=USB " + link + " auto nofail 0 0\n";
  CHECK(AbsentDisks(fstab, "21 20 0:21 / " + target + " rw - btrfs /dev/sdb rw\n").empty());
  const AbsentDisks absent(fstab, "20 1 0:20 / / rw - overlay overlay rw\n");
  CHECK(absent.mount_point_of(link + "/db") == link);
  CHECK(absent.mount_point_of(target + "/db") == target);
}

}  // namespace es::os
