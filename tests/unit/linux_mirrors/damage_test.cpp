// Changes that no task has made. A test cannot change a file and keep
// its ctime, so it gives the mirror what the owner's card is said to have had.

#include "platform/linux/mirrors/damage.h"

#include "platform/linux/mirrors/tree_digest.h"
#include "platform/linux/volumes/volume_store.h"
#include "tests/unit/linux_mirrors/trees.h"
#include "tests/unit/skip.h"

namespace es::mirrors {
namespace {

// A volume that has been at rest since its last pass, and whose owner has just started again.
struct RebootedTree : MirroredTree {
  RebootedTree() {
    stamp_directory = directory.make("volume");
    settling_delay = {};
    write_at(source + "/table", 0, std::string(kBlockBytes, '\0') + std::string(kBlockBytes, 'a'));
    for (int i = 0; i < 2; ++i) REQUIRE(pass() == "ok");
    is_skipped = skipped_unless(index.files.find("table")->is_settled,
                                "this file system has no reliable ctime");
    REQUIRE(group.recover(cancellation).ok());
    index = {};
  }

  // `timed`: the file or directory whose time stays.
  void give_mirror(const std::string& path, off_t offset, const std::string& timed) {
    struct stat info{};
    REQUIRE(stat((mirror.data_path() + timed).c_str(), &info) == 0);
    write_at(mirror.data_path() + path, offset, "the good data");
    const timespec times[2]{info.st_atim, info.st_mtim};
    REQUIRE(utimensat(AT_FDCWD, (mirror.data_path() + timed).c_str(), times, 0) == 0);
  }

  void copy_files(bool to_new_card) {
    REQUIRE(std::system(("cp -a " + source + " " + source + ".new").c_str()) == 0);
    // The cp of BusyBox, which the emulated boards have, keeps only whole seconds.
    for (const char* const path : {"/table", ""})
      std::filesystem::last_write_time(source + ".new" + path,
                                       std::filesystem::last_write_time(source + path));
    source += ".new";
    origin.data_born_at = WallTime{2};
    if (to_new_card) origin.store_born_at = WallTime{2};
  }

  std::string kept(const std::string& name) const {
    return os::read_small_file(mirror.path() + "/overwritten/" + name).value_or("");
  }

  bool is_skipped = false;
};

TEST_CASE("a damage on the owner's disk does not reach the mirror") {
  RebootedTree tree;
  if (tree.is_skipped) return;
  std::string damage = "has erased a part of \"table\"";
  bool is_proven = true;
  SUBCASE("zeros") { tree.give_mirror("/table", 100, "/table"); }
  SUBCASE("a shorter file") { tree.give_mirror("/table", 2 * kBlockBytes, "/table"); }
  SUBCASE("a lost file") {
    tree.give_mirror("/lost", 0, "");
    damage = "has lost \"lost\"";
    SUBCASE("in a directory at rest") {}
    SUBCASE("in one that a task has changed since the boot") {
      tree.at_boot = scan_directories(tree.source, tree.cancellation);
      write_at(tree.source + "/pid", 0, "7");
    }
  }
  SUBCASE("an older stamp") {
    REQUIRE(volumes::write_stamp(tree.stamp_directory, 0).ok());
    damage = "has lost writes that it had confirmed";
    is_proven = false;
  }
  SUBCASE("a lost file, while the mirror has lost another") {
    tree.give_mirror("/lost", 0, "");
    const auto time = std::filesystem::last_write_time(tree.mirror.data_path());
    REQUIRE(unlink((tree.mirror.data_path() + "/table").c_str()) == 0);
    std::filesystem::last_write_time(tree.mirror.data_path(), time);
    damage = "has lost \"lost\"";
    is_proven = false;
  }
  SUBCASE("a file that the copy of a card lacks") {
    tree.give_mirror("/lost", 0, "");
    tree.copy_files(true);
    damage = "has lost \"lost\"";
  }
  SUBCASE("another directory") {
    damage = "shows that the directory of the data was replaced";
    is_proven = false;
    SUBCASE("with other data under the same name") {
      tree.copy_files(false);
      std::filesystem::last_write_time(tree.source + "/table", {});
    }
    SUBCASE("that is empty") {
      SUBCASE("on the same card") { tree.copy_files(false); }
      SUBCASE("on a new card") { tree.copy_files(true); }
      tree.source = tree.directory.make("empty");
      tree.at_boot = scan_directories(tree.source, tree.cancellation);
      write_at(tree.source + "/table", 0, "a new database");
    }
  }
  const std::string before = tree.copy();
  for (int attempt = 0; attempt < 2; ++attempt)
    CHECK(tree.pass() ==
          "on the receiving node, the mirror is kept, because the owner's disk " + damage);
  CHECK(tree.copy() == before);
  CHECK(tree.state().damage.value().is_proven == is_proven);
}

TEST_CASE("what a power cut or a user may have done is copied, and what it replaces is kept") {
  RebootedTree tree;
  if (tree.is_skipped) return;
  SUBCASE("a write that has lost its time") {
    tree.give_mirror("/table", kBlockBytes, "/table");
    REQUIRE(tree.pass() == "ok");
    CHECK(tree.kept("table@8192").starts_with("the good data"));
  }
  SUBCASE("a removal in a directory that has changed") {
    REQUIRE(mkdir((tree.mirror.data_path() + "/old").c_str(), 0700) == 0);
    tree.give_mirror("/old/file", 0, "/table");
    write_at(tree.source + "/new", 0, "new");
    REQUIRE(tree.pass() == "ok");
    CHECK(tree.kept("old%file") == "the good data");
  }
  SUBCASE("zeros that a program has written") {
    write_at(tree.source + "/table", kBlockBytes, std::string(kBlockBytes, '\0'));
    REQUIRE(tree.pass() == "ok");
  }
  SUBCASE("an exact copy of the directory") {
    tree.copy_files(false);
    REQUIRE(tree.pass() == "ok");
  }
  SUBCASE("a card that was copied file by file, and on which tasks have run") {
    tree.copy_files(true);
    write_at(tree.source + "/table", kBlockBytes, std::string(kBlockBytes, '\0'));
    write_at(tree.source + "/pid", 0, "7");
    REQUIRE(tree.pass() == "ok");
  }
  CHECK(tree.sent.difference == "");
  CHECK(tree.copy() == tree.original());
}

TEST_CASE(
    "the digest of a mirror fits its owner until that has another write, also one without a time") {
  Prng random(3);
  MirroredTree tree;
  const auto fits = [&] {
    return check_tree_digest(tree.source, tree.state().digest, tree.cancellation).ok();
  };
  const std::string table = tree.source + "/table";
  write_at(table, 0, noise(random, 2 << 20));
  for (int round = 0; round < 8; ++round) {
    mutate(tree.source, random, 20);
    REQUIRE(tree.pass() == "ok");
    CHECK(fits());
    const auto time = std::filesystem::last_write_time(table);
    write_at(table, 50'000, noise(random, 8));
    std::filesystem::last_write_time(table, time);
    CHECK_FALSE(fits());
  }
}

}  // namespace
}  // namespace es::mirrors
