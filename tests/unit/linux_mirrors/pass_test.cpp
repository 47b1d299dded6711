// What a pass copies, and what it costs.

#include <sys/mman.h>
#include <sys/mount.h>

#include "platform/linux/os/wall_clock.h"
#include "tests/unit/linux_mirrors/trees.h"

namespace es::mirrors {

namespace {

std::string change_times(const std::string& root) {
  std::string text;
  for (const std::string& name : paths_below(root)) {
    struct stat info{};
    REQUIRE(lstat((root + name).c_str(), &info) == 0);
    text += name + " " + std::to_string(to_wall_time(info.st_ctim).ns) + "\n";
  }
  return text;
}

// Makes passes until the index trusts the file. Returns false on a file system where it never does.
bool settle(MirroredTree& tree, const std::string& name) {
  tree.settling_delay = milliseconds(30);  // above a tick of the kernel
  for (const Instant end = os::steady_now() + seconds(2); os::steady_now() < end;) {
    REQUIRE(tree.pass() == "ok");
    if (tree.index.files.find(name)->is_trusted) return true;
  }
  return false;
}

void check_random_passes(uint64_t seed) {
  CAPTURE(seed);
  Prng random(seed);
  MirroredTree tree;
  tree.writers.before_pause = [&] { mutate(tree.source, random, 4); };
  for (int pass = 0; pass < 8; ++pass) {
    CAPTURE(pass);
    mutate(tree.source, random, pass == 0 ? 40 : 10);
    if (random.next() % 4 == 0) tree.index = {};
    REQUIRE(tree.pass() == "ok");
    REQUIRE(tree.copy() == tree.original());
    REQUIRE(tree.is_complete());
  }
}

}  // namespace

TEST_CASE("passes follow random changes") {
  for (uint64_t seed = 1; seed <= 3; ++seed) check_random_passes(seed);
}

TEST_CASE("slow: passes follow many random changes") {
  for (uint64_t seed = 4; seed <= 30; ++seed) check_random_passes(seed);
}

TEST_CASE("slow: a pass while a task changes everything gives the tree of its pause") {
  MirroredTree tree;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Prng random(seed);
    mutate(tree.source, random, 50);
    write_at(tree.source + "/pass", 0, std::to_string(seed));
    std::atomic<bool> is_paused = false;
    std::thread task([&] {
      while (!is_paused) mutate(tree.source, random, 1);
    });
    tree.writers.before_pause = [&] {
      if (!is_paused.exchange(true)) task.join();
    };
    const std::string result = tree.pass();
    tree.writers.before_pause();
    REQUIRE(result == "ok");
    REQUIRE(tree.copy() == tree.original());
  }
}

TEST_CASE("a pass without changes freezes nothing and writes nothing, also without an index") {
  Prng random(1);
  MirroredTree tree;
  mutate(tree.source, random, 60);
  write_at(tree.source + "/file", 0, "x");
  const timespec times[] = {{1, 0}, {2, 0}};
  REQUIRE(utimensat(AT_FDCWD, (tree.source + "/file").c_str(), times, 0) == 0);
  REQUIRE(tree.pass() == "ok");
  const std::string before = change_times(tree.directory.path());
  for (const bool has_index : {true, false}) {
    const Duration previous = tree.received.copied_at.since_boot;
    if (!has_index) tree.index = {};
    REQUIRE(tree.pass() == "ok");
    CHECK(tree.writers.pauses == 1);
    CHECK(tree.sent_bytes < 200);
    CHECK(tree.received.copied_at.since_boot > previous);
    CHECK(change_times(tree.directory.path()) == before);
  }
  for (const std::string& root : {tree.source, tree.mirror.data_path()}) {
    struct stat info{};
    REQUIRE(stat((root + "/file").c_str(), &info) == 0);
    CHECK(info.st_atim.tv_sec == 1);
  }
}

TEST_CASE("after changes to 1 % of the pages, a pass sends and writes less than 10 %") {
  constexpr size_t kVolumeBytes = 16 << 20;
  Prng random(1);
  MirroredTree tree;
  write_at(tree.source + "/table", 0, noise(random, kVolumeBytes));
  REQUIRE(tree.pass() == "ok");
  for (const size_t page_bytes : {4096, 8192, 16384}) {
    CAPTURE(page_bytes);
    const size_t pages = kVolumeBytes / page_bytes;
    for (size_t i = 0; i <= pages / 100; ++i)
      write_at(tree.source + "/table", static_cast<off_t>(random.next() % pages * page_bytes),
               noise(random, page_bytes));
    if (page_bytes == 8192) tree.index = {};
    REQUIRE(tree.pass() == "ok");
    CHECK(tree.sent_bytes < kVolumeBytes * 25 / 1000);
    CHECK(tree.received.written_bytes < kVolumeBytes * 5 / 100);
    CHECK(tree.copy() == tree.original());
  }
}

TEST_CASE("a hole at the end of a file takes its last, partial block") {
  MirroredTree tree;
  const std::string path = tree.source + "/file";
  write_at(path, 0, std::string(10'000, 'x'));
  REQUIRE(tree.pass() == "ok");
  for (const off_t size : {4'096, 10'000}) REQUIRE(truncate(path.c_str(), size) == 0);
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.copy() == tree.original());
}

TEST_CASE("a file that was renamed is not sent again, nor one in a directory that was") {
  Prng random(1);
  MirroredTree tree;
  tree.directory.make("source/wal/old");
  write_at(tree.source + "/wal/1", 0, noise(random, 100'000));
  write_at(tree.source + "/wal/old/2", 0, noise(random, 100'000));
  REQUIRE(tree.pass() == "ok");
  std::filesystem::rename(tree.source + "/wal/1", tree.source + "/wal/3");
  std::filesystem::rename(tree.source + "/wal/old", tree.source + "/new");
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.sent_bytes < 2'000);
  CHECK(tree.copy() == tree.original());
}

TEST_CASE("a renamed directory needs no room on the mirror, also after a restart") {
  if (skipped_unless(layers::is_root(), "needs root")) return;
  MirroredTree tree;
  REQUIRE(mount("tmpfs", tree.disk.c_str(), "tmpfs", 0, "size=4m,nr_inodes=700") == 0);
  for (int i = 0; i < 300; ++i) {
    const std::string album = tree.directory.make("source/library/anna/" + std::to_string(i));
    write_at(album + "/photo", 0, std::string(8'000, 'x'));
  }
  REQUIRE(tree.pass() == "ok");
  SUBCASE("while the daemon runs") {}
  SUBCASE("while it does not") { tree.index = {}; }
  std::filesystem::rename(tree.source + "/library/anna", tree.source + "/library/family");
  CHECK(tree.pass() == "ok");
  CHECK(tree.sent_bytes < 1'000);
  CHECK(tree.copy() == tree.original());

  // Files that move one by one need only their entries in the directory.
  const std::string all = tree.directory.make("source/library/all/photos");
  for (int i = 0; i < 300; ++i) {
    const std::string number = std::to_string(i);
    std::filesystem::rename(tree.source + "/library/family/" + number + "/photo",
                            all + "/" + number);
  }
  CHECK(tree.pass() == "ok");
  CHECK(tree.copy() == tree.original());
  umount2(tree.disk.c_str(), MNT_DETACH);
}

TEST_CASE("slow: directories that are renamed into each other, swapped and made again") {
  for (uint64_t seed = 1; seed <= 150; ++seed) {
    CAPTURE(seed);
    Prng random(seed);
    MirroredTree tree;
    for (const char* name : {"a/a/a", "a/b", "b/a", "b/c/b", "c"})
      tree.directory.make(std::string("source/") + name);
    mutate(tree.source, random, 40);
    for (int pass = 0; pass < 4; ++pass) {
      REQUIRE(tree.pass() == "ok");
      REQUIRE(tree.copy() == tree.original());
      if (random.below(4) == 0) tree.index = {};
      shuffle_directories(tree.source, random);
    }
  }
}

TEST_CASE("stores to a mapped file are found, also to a page that was dirty before") {
  MirroredTree tree;
  write_at(tree.source + "/mapped", 0, std::string(8192, 'a'));
  const os::FileHandle file(open((tree.source + "/mapped").c_str(), O_RDWR));
  void* const memory = mmap(nullptr, 8192, PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0);
  REQUIRE(memory != MAP_FAILED);
  bool was_trusted = true;
  for (const char letter : {'b', 'c', 'd'}) {
    *static_cast<volatile char*>(memory) = letter;
    was_trusted = was_trusted && settle(tree, "mapped");
    REQUIRE(tree.pass() == "ok");
    CHECK(layers::read_file(tree.mirror.data_path() + "/mapped").front() == letter);
  }
  munmap(memory, 8192);
  skipped_unless(was_trusted, "on this file system, every pass reads all files");
}

TEST_CASE("a pass that fails leaves the previous copy, and says why") {
  Prng random(1);
  MirroredTree tree;
  mutate(tree.source, random, 30);
  REQUIRE(tree.pass() == "ok");
  const std::string previous = tree.copy();
  mutate(tree.source, random, 30);
  std::string expected;
  SUBCASE("the last round is too long") {
    tree.writers.deadline = os::steady_now();
    expected = "raise the label edgeswarm.volume.freeze-timeout";
  }
  SUBCASE("the tasks were not still") { tree.writers.resumed = unavailable(expected = "thawed"); }
  SUBCASE("the directory is replaced during the pass") {
    tree.writers.before_pause = [&] { tree.origin.data_born_at = WallTime{2}; };
    expected = "replaced during the copy";
  }
  const std::string error = tree.pass();
  CAPTURE(error);
  CHECK(error.find(expected) != error.npos);
  CHECK(tree.copy() == previous);
  CHECK(tree.is_complete());
  CHECK(!std::filesystem::exists(tree.group.pending_path()));

  tree.writers = {};
  tree.origin.data_born_at = WallTime{1};
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.copy() == tree.original());
}

TEST_CASE("a round that ends in the middle of a file does not take it for read") {
  Prng random(1);
  MirroredTree tree;
  tree.settling_delay = {};
  write_at(tree.source + "/file", 0, noise(random, 16 << 20));
  REQUIRE(tree.pass() == "ok");
  write_at(tree.source + "/file", (16 << 20) - 4, "last");
  const layers::RootedDir root = layers::RootedDir::open(tree.source).value();
  TreeDiffer differ(root, tree.index, [](const Record&) -> Status { return unavailable("lost"); },
                    tree.cancellation, {});
  for (Duration limit = microseconds(100); limit < milliseconds(2); limit = limit * 2)
    CHECK(!differ.run(false, os::steady_now() + limit).ok());
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.copy() == tree.original());
}

TEST_CASE("a mirror never fills its disk") {
  if (!layers::is_root()) return;
  Prng random(1);
  MirroredTree tree;
  const std::string disk = tree.directory.path() + "/disk";
  REQUIRE(mount("tmpfs", disk.c_str(), "tmpfs", 0, "size=8m") == 0);
  write_at(tree.source + "/file", 0, noise(random, 9 << 20));
  CHECK(tree.pass().find("for 1 file, but the disk is almost full") != std::string::npos);
  CHECK(std::filesystem::is_empty(tree.mirror.data_path()));

  std::filesystem::resize_file(tree.source + "/file", 3 << 20);
  tree.writers.before_pause = [&] {
    write_at(tree.source + "/file", 3 << 20, noise(random, 6 << 20));
  };
  CHECK(tree.pass().find("the disk is almost full") != std::string::npos);
  tree.writers.before_pause = nullptr;
  CHECK(!tree.is_complete());
  CHECK(std::filesystem::space(disk).available >= (8 << 20) / 20);

  std::filesystem::resize_file(tree.source + "/file", 3 << 20);
  CHECK(tree.pass() == "ok");
  CHECK(tree.sent_bytes < 1'000);  // the last attempt has brought it
  const std::string previous = tree.copy();
  // The first does not fit into the journal. The second does, but cannot be applied.
  for (const std::string& more : {noise(random, 6 << 20), std::string(6 << 20, 'x')}) {
    write_at(tree.source + "/more", 0, more);
    CHECK(tree.pass().find("the disk is almost full") != std::string::npos);
    CHECK(tree.copy() == previous);
    CHECK(std::filesystem::space(disk).available > 4 << 20);
  }
  umount2(disk.c_str(), MNT_DETACH);
}

}  // namespace es::mirrors
