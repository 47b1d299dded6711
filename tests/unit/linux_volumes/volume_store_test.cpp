// How an empty volume gets the files of an image, also of a hostile one, and after a power cut.

#include "platform/linux/volumes/volume_store.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include "tests/unit/linux_layers/temp_dir.h"

namespace es::volumes {

namespace {

using layers::count_files;
using layers::read_file;

struct Disk : layers::TempDir {
  const std::string image = make("root/data");
  const VolumeStore store{path() + "/volumes"};
  const std::string data = store.data_path("db");

  Result<Mount> attach(const std::string& target = "/data") const {
    return store.attach({MountType::kVolume, "db", target}, path() + "/root");
  }
  struct stat stat_of(const std::string& name) const {
    struct stat info{};
    lstat((data + "/" + name).c_str(), &info);
    return info;
  }
};

}  // namespace

TEST_CASE("the copy keeps owners, modes, attributes and links, and leaves out devices") {
  if (!layers::is_root()) return;
  const Disk disk;
  const std::string file = disk.make("root/data/deep") + "/file";
  std::ofstream(file) << "text";
  REQUIRE(chown(disk.image.c_str(), 70, 71) == 0);
  REQUIRE(chown(file.c_str(), 12, 34) == 0);
  REQUIRE(chmod(file.c_str(), 04750) == 0);
  REQUIRE(setxattr(file.c_str(), "trusted.note", "abc", 3, 0) == 0);
  REQUIRE(link(file.c_str(), (disk.image + "/twin").c_str()) == 0);
  REQUIRE(symlink("/etc", (disk.image + "/out").c_str()) == 0);
  REQUIRE(mkfifo((disk.image + "/pipe").c_str(), 0600) == 0);
  REQUIRE(mknod((disk.image + "/zero").c_str(), S_IFCHR | 0600, makedev(1, 5)) == 0);
  REQUIRE(disk.attach().ok());
  CHECK(read_file(disk.data + "/twin") == "text");
  CHECK(disk.stat_of(".").st_uid == 70);
  CHECK(disk.stat_of("twin").st_gid == 34);
  CHECK(disk.stat_of("twin").st_mode == (S_IFREG | 04750));
  CHECK(disk.stat_of("twin").st_ino == disk.stat_of("deep/file").st_ino);
  CHECK(getxattr((disk.data + "/twin").c_str(), "trusted.note", nullptr, 0) == 3);
  CHECK(S_ISLNK(disk.stat_of("out").st_mode));
  CHECK(S_ISFIFO(disk.stat_of("pipe").st_mode));
  CHECK(disk.stat_of("zero").st_mode == 0);
}

TEST_CASE("a link in the image does not lead to files of the node") {
  const Disk disk;
  std::ofstream(disk.make("private") + "/key") << "key";
  std::filesystem::create_symlink(disk.path() + "/private", disk.image + "/absolute");
  std::filesystem::create_symlink("../../private", disk.image + "/relative");
  for (const char* target : {"/data/absolute", "/data/relative", "/../private"}) {
    CHECK(disk.attach(target).ok());
    CHECK(count_files(disk.data) == 0);
  }
}

TEST_CASE("a copy that fails leaves the volume empty") {
  const Disk disk;
  std::string deep = "root/data";
  for (int i = 0; i < 300; ++i) deep += "/d";
  disk.make(deep);
  CHECK(disk.attach().error().code == Errc::kLimit);
  CHECK(count_files(disk.data) == 0);
}

TEST_CASE("after a power cut, an unfinished copy is dropped, and a finished one is moved in") {
  const Disk disk;
  REQUIRE(disk.store.create({"db", {}, {}}).ok());
  std::ofstream(disk.image + "/one") << "whole";
  std::ofstream(disk.make("volumes/.scratch") + "/one") << "wh";
  REQUIRE(disk.attach().ok());
  CHECK(read_file(disk.data + "/one") == "whole");
  for (const char* name : {"/one", "/two"})
    std::ofstream(disk.make("volumes/db/seed") + name) << "seed";
  REQUIRE(disk.attach().ok());
  CHECK(read_file(disk.data + "/one") == "whole");
  CHECK(read_file(disk.data + "/two") == "seed");
}

TEST_CASE("an anonymous volume that is mounted by its name counts as named") {
  const Disk disk;
  REQUIRE(disk.store.create({"db", {{kAnonymousLabel, ""}}, {}}).ok());
  REQUIRE(disk.attach().ok());
  CHECK(disk.store.find("db")->labels.empty());
}

TEST_CASE("manual changes in one volume block neither it nor others") {
  if (!layers::is_root()) return;
  const Disk disk;
  REQUIRE(disk.attach().ok());
  REQUIRE(std::filesystem::remove(disk.data));
  REQUIRE(disk.attach().ok());
  REQUIRE(std::filesystem::exists(disk.data));
  const std::string point = disk.make("volumes/db/_data/point");
  REQUIRE(mount("tmpfs", point.c_str(), "tmpfs", 0, nullptr) == 0);
  const int mounted = open(point.c_str(), O_PATH);
  CHECK(!disk.store.empty_trash({disk.store.discard("db").value()}).ok());
  CHECK(disk.attach().ok());
  CHECK(disk.store.empty_trash({disk.store.discard("db").value()}).ok());
  CHECK(umount2(("/proc/self/fd/" + std::to_string(mounted)).c_str(), MNT_DETACH) == 0);
  close(mounted);
  CHECK(disk.store.empty_trash().ok());
  CHECK(count_files(disk.path() + "/volumes") == 0);
}

TEST_CASE("the summary has all named volumes, or fails") {
  const Disk disk;
  CHECK(disk.store.summarize()->empty());
  REQUIRE(disk.store.create({"anonymous", {{kAnonymousLabel, ""}}, {}}).ok());
  REQUIRE(disk.store.create({"cache", {{kDisposableLabel, "true"}}, {}}).ok());
  const WallTime created = disk.store.create({"db", {}, {}})->created_at;
  std::ofstream(disk.make("volumes/torn") + "/volume") << "\xff";
  disk.make("volumes/lost+found");
  const auto all = disk.store.summarize();
  REQUIRE(all->size() == 3);
  CHECK(!all->at(0).is_bindable);
  VolumeSummary db = all->at(1);
  CHECK(std::exchange(db.record, {}).lineage.data != 0);
  CHECK(db == VolumeSummary{"db", created, true});
  CHECK(all->at(2) == VolumeSummary{"torn", {}, true});

  std::filesystem::create_symlink("loop", disk.path() + "/volumes/loop");
  CHECK(!disk.store.summarize().ok());
  CHECK(!VolumeStore(disk.path() + "/volumes/loop").summarize().ok());
}

TEST_CASE("a volume that is set aside keeps its files, and is not reused") {
  const Disk disk;
  REQUIRE(disk.attach().ok());
  std::ofstream(disk.data + "/row") << "old";
  REQUIRE(disk.store.set_aside("db", "db.abandoned-1", {.original_name = "db"}).ok());
  CHECK(disk.store.find("db.abandoned-1")->set_aside->original_name == "db");
  CHECK(disk.store.set_aside("db", "db.abandoned-2", {.original_name = "db"}).ok());
  CHECK(!disk.store.find("db.abandoned-2").ok());

  REQUIRE(disk.attach().ok());
  CHECK(count_files(disk.data) == 0);
  CHECK(disk.store.set_aside("db", "db.abandoned-1", {.original_name = "db"})
            .ok());  // a repeated request
  CHECK(!disk.store.find("db")->set_aside);
  CHECK(read_file(disk.store.data_path("db.abandoned-1") + "/row") == "old");
}

TEST_CASE("after a power cut between the record and the new name, no task gets the volume") {
  const Disk disk;
  REQUIRE(disk.store.create({"db", {}, {}, {}, SetAside{.original_name = "db"}}).ok());
  CHECK(disk.attach().error().code == Errc::kConflict);
  REQUIRE(disk.store.set_aside("db", "db.abandoned-1", {.original_name = "db"}).ok());
  CHECK(disk.attach().ok());
}

TEST_CASE("no task gets a group whose restore was interrupted, and the next attempt completes it") {
  const Disk disk;
  const Labels replacements{{"db", "new-db"}, {"wal", "new-wal"}};
  for (const auto& [name, replacement] : replacements) {
    REQUIRE(disk.store.create({name, {}, {}}).ok());
    REQUIRE(disk.store.create({replacement, {}, {}, {}, SetAside{SetAsideReason::kRestored, name}})
                .ok());
    std::ofstream(disk.store.data_path(name) + "/row") << "old";
    std::ofstream(disk.store.data_path(replacement) + "/row") << "new";
  }
  const std::string wal = disk.store.data_path("wal");
  REQUIRE(rename(wal.c_str(), (wal + ".away").c_str()) == 0);
  REQUIRE(!disk.store.replace(replacements).ok());
  REQUIRE(rename((wal + ".away").c_str(), wal.c_str()) == 0);
  CHECK(read_file(disk.data + "/row") == "new");
  CHECK(!disk.attach().ok());
  CHECK(!disk.store.check_not_being_replaced("wal").ok());

  REQUIRE(disk.store.replace(replacements).ok());
  REQUIRE(disk.store.replace(replacements).ok());  // a repeated request
  for (const auto& [name, replacement] : replacements) {
    CHECK(read_file(disk.store.data_path(name) + "/row") == "new");
    CHECK(read_file(disk.store.data_path(replaced_volume_name(name, replacement)) + "/row") ==
          "old");
  }
  CHECK(disk.attach().ok());
}

TEST_CASE("the directory of an abandoned volume with o=bind is not reused") {
  const Disk disk;
  const auto at = [](const char* device) {
    return Volume{"db", {}, {{"o", "bind"}, {"device", device}}};
  };
  REQUIRE(disk.store.create(at("/mnt/usb")).ok());
  REQUIRE(disk.store.set_aside("db", "db.abandoned-1", {.original_name = "db"}).ok());
  CHECK(disk.store.create(at("/mnt/usb/")).error().code == Errc::kConflict);
  REQUIRE(disk.store.discard("db.abandoned-1").ok());
  CHECK(disk.store.create(at("/mnt/usb")).ok());
}

TEST_CASE("a volume is disposable or not") {
  const Disk disk;
  CHECK(disk.store.create({"db", {{kDisposableLabel, "yes"}}, {}}).error().code == Errc::kInvalid);
  CHECK(disk.store.create({"db", {{kDisposableLabel, "false"}}, {}}).ok());
}

TEST_CASE("a node has a limited number of volumes") {
  const Disk disk;
  for (size_t i = 0; i < kMaxVolumesPerNode; ++i) disk.make("volumes/v" + std::to_string(i));
  CHECK(disk.attach().error().code == Errc::kLimit);
}

}  // namespace es::volumes
