// What only a large volume has: events in place of a walk, summaries, and a comparison that waits.

// This comes first, because other tests in this translation unit need it, and glibc before 2.36
// cannot compile it after <linux/aio_abi.h>.
#include <sys/mount.h>

#include <linux/aio_abi.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include <atomic>
#include <mutex>

#include "platform/linux/mirrors/tree_digest.h"
#include "platform/linux/os/wall_clock.h"
#include "tests/unit/linux_mirrors/large_tree.h"

namespace es::mirrors {
namespace {

constexpr size_t kSmallFileBytes = 16 << 10;

// Makes more events than the kernel's queue and the list of suspects have room for together. Those that
// are still in the queue when the directory is removed make nothing suspect.
void overflow(const std::string& root) {
  const std::string directory = root + "/flood";
  REQUIRE(mkdir(directory.c_str(), 0700) == 0);
  std::string name = directory + "/" + std::string(240, 'x');
  write_at(name, 0, "");
  for (int i = 0; i < 32'000; ++i) {
    const std::string next = directory + "/" + std::string(240, 'x') + std::to_string(i);
    REQUIRE(rename(std::exchange(name, next).c_str(), next.c_str()) == 0);
  }
  REQUIRE(os::remove_tree(directory).ok());
}

// Changes a tree in the ways that give no event, or one for another name. It is still while its mutex is
// locked.
class SilentWriter {
 public:
  SilentWriter(std::string root, const std::string& outside)
      : root_(std::move(root)), outside_(outside + "/name") {
    REQUIRE(syscall(SYS_io_setup, 1, &aio_) == 0);
    for (const char* name : {"/mapped", "/direct", "/shared", "/unnamed"})
      write_at(root_ + name, 0, noise(random_, kSmallFileBytes));
    REQUIRE(link((root_ + "/shared").c_str(), outside_.c_str()) == 0);
    direct_ = os::FileHandle(open((root_ + "/direct").c_str(), O_RDWR | O_DIRECT));
    maps_ = {map(root_ + "/mapped"), map(root_ + "/unnamed")};
    // The kernel knows this mapping only by a name that is gone.
    REQUIRE(link((root_ + "/unnamed").c_str(), (root_ + "/renamed").c_str()) == 0);
    REQUIRE(unlink((root_ + "/unnamed").c_str()) == 0);
    REQUIRE(mkdir((root_ + "/tree").c_str(), 0700) == 0);
    thread_ = std::thread([this] {
      for (; !is_over_; usleep(500)) change();
    });
  }
  ~SilentWriter() {
    is_over_ = true;
    thread_.join();
    for (char* one : maps_) munmap(one, kSmallFileBytes);
    syscall(SYS_io_destroy, aio_);
  }

  std::mutex mutex;

 private:
  static char* map(const std::string& path) {
    const os::FileHandle file(open(path.c_str(), O_RDWR));
    return static_cast<char*>(
        mmap(nullptr, kSmallFileBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0));
  }

  void write_with_aio() {
    alignas(4'096) char page[4'096];
    noise(random_, sizeof page).copy(page, sizeof page);
    iocb request{};
    request.aio_lio_opcode = IOCB_CMD_PWRITE;
    request.aio_fildes = static_cast<uint32_t>(direct_.get());
    request.aio_buf = reinterpret_cast<uintptr_t>(page);
    request.aio_nbytes = sizeof page;
    request.aio_offset = static_cast<int64_t>(random_.below(4) * sizeof page);
    iocb* requests[] = {&request};
    io_event done{};
    if (syscall(SYS_io_submit, aio_, 1, requests) == 1)
      syscall(SYS_io_getevents, aio_, 1, 1, &done, nullptr);
  }

  void change() {
    const std::lock_guard lock(mutex);
    const uint64_t what = random_.below(12);
    if (what < 2) ++maps_[what][random_.below(kSmallFileBytes)];
    if (what == 2) write_with_aio();
    if (what == 3) write_at(outside_, 0, noise(random_, 10));
    if (what == 4) {
      char* const brief = map(outside_);
      ++brief[100];
      munmap(brief, kSmallFileBytes);
    }
    if (what > 4) mutate(root_ + "/tree", random_, 1);
  }

  const std::string root_;
  const std::string outside_;
  Prng random_{3};
  aio_context_t aio_ = 0;
  os::FileHandle direct_;
  std::vector<char*> maps_;
  std::atomic<bool> is_over_ = false;
  std::thread thread_;
};

void compare_passes_with_events(int count) {
  LargeTree tree;
  if (tree.is_skipped) return;
  SilentWriter writer(tree.source, tree.directory.make("outside"));
  std::unique_lock frozen(writer.mutex, std::defer_lock);
  int number = 0;
  tree.writers.before_pause = [&] {
    if (number % 100 == 13) overflow(tree.source);
    frozen.lock();
  };
  for (int compared = 0; compared < count; ++number) {
    CAPTURE(number);
    if (number % 100 == 63) overflow(tree.source);
    // Some passes fail after their changes were sent.
    tree.writers.resumed = number % 10 == 9 ? unavailable("lost") : Status();
    const std::string result = tree.pass();
    if (!frozen) REQUIRE(result == "ok");  // nothing had changed
    if (!frozen) continue;
    REQUIRE(result == (tree.writers.resumed.ok() ? "ok" : "lost"));
    if (result == "ok") REQUIRE(tree.copy() == tree.original());
    compared += result == "ok" ? 1 : 0;
    frozen.unlock();
  }
  CHECK(tree.index.events != nullptr);
}

TEST_CASE("passes that follow events miss no kind of change") { compare_passes_with_events(30); }

TEST_CASE("slow: a thousand passes that follow events miss no kind of change") {
  compare_passes_with_events(1'000);
}

TEST_CASE("slow: events explain each change of files that were at rest") {
  for (uint64_t seed = 1; seed <= 25; ++seed) {
    CAPTURE(seed);
    Prng random(seed);
    LargeTree tree;
    if (tree.is_skipped) return;
    mutate(tree.source, random, 60);
    for (int pass = 0; pass < 8; ++pass) {
      CAPTURE(pass);
      tree.settle();
      tree.writers.before_pause = [&] { mutate(tree.source, random, 4); };
      mutate(tree.source, random, 2);
      REQUIRE(tree.pass() == "ok");
      REQUIRE(tree.copy() == tree.original());
      tree.writers.before_pause = nullptr;
    }
    CHECK(check_tree_digest(tree.source, tree.state().digest, tree.cancellation).ok());
  }
}

TEST_CASE("a frozen round examines only what has changed, unless events were lost") {
  LargeTree tree;
  if (tree.is_skipped) return;
  for (int i = 0; i < 50; ++i) write_at(tree.source + "/" + std::to_string(i), 0, "at rest");
  tree.settle();
  write_at(tree.source + "/7", 0, "changed");
  REQUIRE(link((tree.source + "/9").c_str(), (tree.source + "/0-link").c_str()) == 0);
  const Scan scan = tree.frozen_scan();
  CHECK_FALSE(scan.is_walk);
  std::string found;
  for (const auto& [path, entry] : scan.found.rows()) found += path + ">" + entry.target + " ";
  CHECK(found == "> 0-link> 7> 9>0-link ");

  tree.settle();
  overflow(tree.source);
  CHECK(tree.frozen_scan().is_walk);
}

TEST_CASE("a chunk has one hash until it changes in place") {
  LargeTree tree;
  Prng random(1);
  const std::string film = tree.source + "/film";
  write_at(tree.source + "/a", 0, "the first hash uses the room for hashes up");
  write_at(film, 0, noise(random, 3 * kChunkBytes + 20'000));
  tree.settle();
  const auto hash_count = [&](uint64_t chunk) {
    return tree.index.files.blocks_from(*tree.index.files.find("film"), chunk).size();
  };
  CHECK(hash_count(1) == 1);
  for (const uint64_t max_bytes : {kChunkBytes + 5'000, uint64_t{kBlockBytes} + 5'000}) {
    write_at(film, kChunkBytes + 100, noise(random, 10));
    REQUIRE(tree.pass() == "ok");
    CHECK(tree.sent_bytes < max_bytes);
  }
  CHECK(hash_count(0) == 1);
  CHECK(hash_count(1) == kChunkBytes / kBlockBytes);
  write_at(film, 3 * kChunkBytes + 20'000, "appended");
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.sent_bytes < kBlockBytes + 5'000);
  REQUIRE(truncate(film.c_str(), 2 * kChunkBytes + 5 * kBlockBytes) == 0);
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.copy() == tree.original());
  CHECK(check_tree_digest(tree.source, tree.state().digest, tree.cancellation).ok());

  write_at(tree.mirror.data_path() + "/film", 500, "rot");
  tree.comparison_time = minutes(1);
  ++tree.comparison;
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.sent.difference == "\"film\" had changed on the mirror's disk");
  CHECK(tree.copy() == tree.original());
}

// An old library, a database, and a daemon that has just started again.
struct RestartedLibrary : LargeTree {
  RestartedLibrary() {
    stamp_directory = directory.make("volume");
    // A hole makes the mirror large, so that it reads no later file.
    write_at(source + "/archive", kLargeVolumeBytes, "end");
    for (const char* name : {"/open", "/photo", "/scan"})
      write_at(source + name, 0, noise(random, kChunkBytes));
    const timespec long_ago[]{{1'000, 0}, {1'000, 0}};
    for (const char* name : {"/archive", "/open", "/photo", "/scan"})
      REQUIRE(utimensat(AT_FDCWD, (source + name).c_str(), long_ago, 0) == 0);
    write_at(source + "/table", 0, "recent");
    if (is_skipped) return;
    const os::FileHandle held(open((source + "/open").c_str(), O_WRONLY));
    settle();
    REQUIRE(group.recover(cancellation).ok());
    forget_index();
  }
  // A test cannot change a file and keep its ctime, so the mirror gets what the owner is said to have had.
  void lose_time_of_write(const std::string& name) const {
    const std::string path = mirror.data_path() + name;
    const auto time = std::filesystem::last_write_time(path);
    write_at(path, 0, "before");
    std::filesystem::last_write_time(path, time);
  }
  bool is_mirrored(const std::string& name) const {
    return os::read_file(source + name, 1 << 30).value() ==
           os::read_file(mirror.data_path() + name, 1 << 30).value();
  }

  Prng random{1};
};

TEST_CASE(
    "after a restart, open and recent files are compared at once, and the others beside the "
    "passes") {
  RestartedLibrary tree;
  if (tree.is_skipped) return;
  for (const char* name : {"/open", "/photo", "/table"}) tree.lose_time_of_write(name);
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.index.files.find("scan")->is_assumed);
  CHECK(tree.is_mirrored("/open"));
  CHECK(tree.is_mirrored("/table"));
  CHECK_FALSE(tree.is_mirrored("/photo"));
  CHECK_FALSE(tree.sent.difference.has_value());
  CHECK(tree.state().digest.empty());

  tree.comparison_time = minutes(1);
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.sent.difference == "");
  CHECK(tree.is_mirrored("/photo"));
  CHECK(check_tree_digest(tree.source, tree.state().digest, tree.cancellation).ok());
}

TEST_CASE(
    "a file that still waits for its comparison is not sent again after a rename or a new owner") {
  RestartedLibrary tree;
  if (tree.is_skipped) return;
  REQUIRE(tree.pass() == "ok");
  REQUIRE(tree.index.files.find("photo")->is_assumed);
  REQUIRE(chmod((tree.source + "/scan").c_str(), 0600) == 0);
  std::filesystem::rename(tree.source + "/photo", tree.source + "/picture");
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.sent_bytes < 10'000);
  CHECK(tree.is_mirrored("/picture"));
}

TEST_CASE("a move compares each file first") {
  RestartedLibrary tree;
  if (tree.is_skipped) return;
  tree.lose_time_of_write("/photo");
  REQUIRE(tree.pass() == "ok");
  tree.is_move = true;
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.is_mirrored("/photo"));
}

TEST_CASE("a file that the mirror loses while it waits for its comparison is sent again") {
  RestartedLibrary tree;
  if (tree.is_skipped) return;
  REQUIRE(tree.pass() == "ok");
  REQUIRE(std::filesystem::remove(tree.mirror.data_path() + "/photo"));
  tree.comparison_time = minutes(1);
  CHECK(tree.pass() != "ok");
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.is_mirrored("/photo"));
}

}  // namespace
}  // namespace es::mirrors
