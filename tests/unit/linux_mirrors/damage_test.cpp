// Changes that no task has made, and commits of several volumes. A test cannot change a file and keep
// its ctime, so it gives the mirror what the owner's card is said to have had.

#include "platform/linux/mirrors/damage.h"

#include "platform/linux/os/directory.h"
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
    is_skipped =
        skipped_unless(index.entries["table"].is_settled, "this file system has no reliable ctime");
    REQUIRE(mirror.checkpoint().ok());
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

  std::string kept(const std::string& name) const {
    return os::read_small_file(mirror.path() + "/overwritten/" + name).value_or("");
  }

  bool is_skipped = false;
};

TEST_CASE("a damage on the owner's disk does not reach the mirror") {
  RebootedTree tree;
  if (tree.is_skipped) return;
  std::string damage = "has erased a part of \"table\"";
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
  }
  const std::string before = tree.copy();
  for (int attempt = 0; attempt < 2; ++attempt)
    CHECK(tree.pass() ==
          "on the receiving node, the mirror is set aside, because the owner's disk " + damage);
  CHECK(tree.copy() == before);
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
  CHECK(tree.sent.difference == "");
  CHECK(tree.copy() == tree.original());
}

TEST_CASE("the mirrors of a group get the data of one instant, or keep that of the one before") {
  std::array<MirroredTree, 2> trees;
  Prng random{1};
  const std::string disk = trees[0].directory.make("mirrors") + "/";
  for (MirroredTree& one : trees) {
    one.id = VolumeMirrorId::draw(random);
    one.mirror = MirrorDirectory(disk + one.id.to_string());
  }
  FakeWriters writers;
  const auto pass = [&](const char* word, const std::string& obstacle) {
    writers.before_pause = [&] {
      for (MirroredTree& one : trees) write_at(one.source + "/file", 0, word);
      if (!obstacle.empty()) REQUIRE(os::make_directories(obstacle + "/x", 0700).ok());
    };
    write_at(trees[0].source + "/file", 0, "---");
    std::vector<std::jthread> receivers;
    std::array<os::FileHandle, 2> ends;
    for (size_t i = 0; i < 2; ++i) {
      SocketPair pair;
      ends[i] = std::move(pair.near);
      receivers.emplace_back([&one = trees[i], far = std::move(pair.far)] {
        static_cast<void>(receive_pass(far.get(), one.mirror, one.cancellation).ok());
      });
    }
    return send_pass({trees[0].source_for(ends[0].get()), trees[1].source_for(ends[1].get())},
                     writers, trees[0].cancellation)
        .ok();
  };
  REQUIRE(pass("old", ""));
  CHECK(writers.pauses == 1);

  std::string obstacle;
  std::string expected = "new";
  SUBCASE("without a failure") {}
  SUBCASE("a failure before the decision") {
    obstacle = trees[0].mirror.path() + ".commit";
    expected = "old";
  }
  SUBCASE("a failure just after it") { obstacle = trees[0].mirror.path() + "/journal"; }
  SUBCASE("a failure between the two commits") { obstacle = trees[1].mirror.path() + "/journal"; }
  CHECK(pass("new", obstacle) == obstacle.empty());
  if (!obstacle.empty()) REQUIRE(os::remove_tree(obstacle).ok());
  for (MirroredTree& one : trees) {
    REQUIRE(one.mirror.recover(one.cancellation).ok());
    CHECK(os::read_small_file(one.mirror.data_path() + "/file").value() == expected);
  }
}

}  // namespace
}  // namespace es::mirrors
