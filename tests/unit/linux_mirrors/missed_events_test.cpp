// Changes of a large volume that have no event, or one under another name. A test loses events by
// taking them before the pass does.

#include <sys/mount.h>

#include "core/base/text.h"
#include "platform/linux/mirrors/covered_volumes.h"
#include "platform/linux/os/mount_identity.h"
#include "tests/unit/linux_mirrors/large_tree.h"

namespace es::mirrors {
namespace {

struct Library : LargeTree {
  Library() {
    stamp_directory = directory.make("volume");
    comparison_time = minutes(1);
    directory.make("source/album");
    for (const char* name : {"/album/1", "/album/2"}) write_at(source + name, 0, "photo");
    write_at(source + "/table", 0, noise(random, 2 * kMinTrackedFileBytes));
    if (is_skipped) return;
    settle();
  }
  // The passes afterwards let the tracker forget the writes, too.
  void lose_events() {
    const os::FileHandle table(open((source + "/table").c_str(), O_RDONLY));
    REQUIRE(fsync(table.get()) == 0);
    index.events->take(layers::RootedDir::open(source).value());
    index.open_paths.clear();
    for (const Instant end = os::steady_now() + settling_delay * 4; os::steady_now() < end;)
      REQUIRE(pass() == "ok");
    settle();
  }

  Prng random{1};
};

// A bind mount for the lifetime of this object.
struct BoundDirectory {
  BoundDirectory(const std::string& from, std::string to) : path(std::move(to)) {
    REQUIRE(mount(from.c_str(), path.c_str(), nullptr, MS_BIND, nullptr) == 0);
  }
  ~BoundDirectory() { umount2(path.c_str(), MNT_DETACH); }

  const std::string path;
};

TEST_CASE("a move, an export and a comparison find a change whose event was missed") {
  for (const std::string_view finder : {"move", "export", "comparison"}) {
    for (const std::string name : {"album/3", "album/1", "album/2", "table"}) {
      CAPTURE(finder);
      CAPTURE(name);
      Library tree;
      if (tree.is_skipped) return;
      if (name == "album/2")
        REQUIRE(std::filesystem::remove(tree.source + "/album/2"));
      else
        write_at(tree.source + "/" + name, 0, "missed");
      tree.lose_events();
      // A change with an event brings the new time of the directory into the index.
      write_at(tree.source + "/album/4", 0, "seen");
      tree.settle();
      REQUIRE(tree.copy() != tree.original());

      const std::weak_ptr<FileEvents> watch = tree.index.events;
      tree.is_move = finder == "move";
      tree.sends_index = finder == "export";
      if (finder == "comparison") ++tree.comparison;
      REQUIRE(tree.pass() == "ok");
      CHECK(tree.copy() == tree.original());
      CHECK(watch.expired());
      CHECK(tree.index.remarks == std::vector{missed_event_text(name)});
      if (finder == "comparison") CHECK(tree.sent.difference == missed_event_text(name));
      if (name == "album/2")
        CHECK(os::read_small_file(tree.mirror.path() + "/overwritten/album%2").value() == "photo");
    }
  }
}

TEST_CASE("a walk takes no reported change for a missed one, and the frozen round does not walk") {
  Library tree;
  if (tree.is_skipped) return;
  tree.sends_index = true;
  tree.writers.before_pause = [&] { CHECK(tree.index.wanted_walk == WantedWalk::kNo); };
  for (int pass = 0; pass < 20; ++pass) {
    mutate(tree.source, tree.random, 12);
    REQUIRE(tree.pass() == "ok");
    REQUIRE(tree.copy() == tree.original());
    if (pass % 4 == 0) tree.settle();
  }
  CHECK(tree.index.remarks.empty());
  CHECK_FALSE(tree.frozen_scan().is_walk);
}

TEST_CASE("a write reaches the mirror although the file was opened under a name that is gone") {
  Library tree;
  if (tree.is_skipped) return;
  const std::string path = tree.source + "/recording";
  os::FileHandle file;
  SUBCASE("link and unlink") {
    file = os::FileHandle(open((path + ".part").c_str(), O_WRONLY | O_CREAT, 0600));
    REQUIRE(link((path + ".part").c_str(), path.c_str()) == 0);
    REQUIRE(unlink((path + ".part").c_str()) == 0);
  }
  SUBCASE("O_TMPFILE") {
    file = os::FileHandle(open(tree.source.c_str(), O_WRONLY | O_TMPFILE, 0600));
    REQUIRE(linkat(AT_FDCWD, file.proc_path().c_str(), AT_FDCWD, path.c_str(), AT_SYMLINK_FOLLOW) ==
            0);
  }
  tree.settle();
  REQUIRE(write(file.get(), "end", 3) == 3);
  file = {};
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.copy() == tree.original());
}

TEST_CASE("a mount inside a volume reaches the mirror, with its changes and its end") {
  Library tree;
  if (tree.is_skipped) return;
  const std::string outside = tree.directory.make("outside");
  {
    const BoundDirectory inner(outside, tree.source + "/album");
    for (const char* name : {"/first", "/second"}) {
      write_at(outside + name, 0, "data");
      tree.settle();
      CHECK(tree.copy() == tree.original());
    }
  }
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.copy() == tree.original());
}

TEST_CASE("on a new mount, a pass finds a write that has lost its time") {
  Library tree;
  if (tree.is_skipped) return;
  const std::string mirrored = tree.mirror.data_path() + "/album/1";
  const auto time = std::filesystem::last_write_time(mirrored);
  write_at(mirrored, 0, "older");
  std::filesystem::last_write_time(mirrored, time);
  tree.is_recovered = true;
  const BoundDirectory again(tree.source, tree.source);
  if (skipped_unless(os::mount_identity(tree.source) != tree.index.mount,
                     "before Linux 6.8, a bind mount of the same directory is no new mount"))
    return;
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.copy() == tree.original());
}

TEST_CASE(
    "a mirror whose rounds have not checked their watch is brought up to date, and not kept") {
  Library tree;
  if (tree.is_skipped) return;
  REQUIRE(std::filesystem::remove(tree.source + "/album/2"));
  tree.lose_events();
  write_at(tree.source + "/album/4", 0, "seen");
  tree.settle();
  REQUIRE(tree.group.recover(tree.cancellation).ok());
  MirrorState state = tree.state();
  state.stamp.has_checked_watch = false;
  REQUIRE(tree.mirror.save(state).ok());
  tree.forget_index();
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.copy() == tree.original());
  CHECK(tree.state().stamp.has_checked_watch);
}

TEST_CASE("whether a mount hides the directory that a task has") {
  const std::string card = "1 0 179:2 / / rw - ext4 card rw\n";
  const std::string disk = "2 1 8:1 / /es/volumes rw - ext4 disk rw\n";
  const std::string copy = "3 1 8:1 /copy /es/volumes/db/_data rw - ext4 disk rw\n";
  const struct {
    std::string host;
    const char* task;  // the device and the directory of each of its mounts
    bool is_covered;
  } rows[] = {
      {card, "179:2 /es/volumes/db/_data", false},
      {card, "179:2 /es/volumes/db/_data/subpath", false},
      {card + disk, "8:1 /db/_data", false},
      {card + disk, "179:2 /es/volumes/db/_data", true},
      {card + disk, "8:17 /db/_data", true},
      {card + disk + copy, "8:1 /db/_data", true},
      {card + disk + copy, "8:1 /copy", false},
      {card + disk, "179:2 /docker/volumes/db/_data,8:1 /db/_data", false},
      {card + disk, "", false},
  };
  for (const auto& row : rows) {
    CAPTURE(row.host + row.task);
    std::string task;
    for (const std::string_view one : split_nonempty(row.task, ','))
      task += "9 8 " + std::string(one) + " /data rw - ext4 any rw\n";
    CHECK(is_covered("db", "/es/volumes/db/_data", os::parse_mountinfo(row.host),
                     os::parse_mountinfo(task)) == row.is_covered);
  }
}

}  // namespace
}  // namespace es::mirrors
