#include <sys/mman.h>

#include <atomic>
#include <mutex>

#include "platform/linux/mirrors/change_tracker.h"
#include "tests/unit/linux_mirrors/trees.h"
#include "tests/unit/skip.h"

namespace es::mirrors {
namespace {

constexpr off_t kTableBytes = 4 << 20;

uint64_t bytes_read_by_this_thread() {
  return std::strtoull(os::read_small_file("/proc/thread-self/io").value_or("rchar: 0").c_str() + 7,
                       nullptr, 10);
}

// A volume with a large file, which has been copied.
struct TrackedTree : MirroredTree {
  TrackedTree() {
    write_at(table, 0, noise(random, kTableBytes));
    settling_delay = {};  // so that the first writes are forgotten
    for (int i = 0; i < 2; ++i) REQUIRE(pass() == "ok");
    write_at(table, 0, "probe");  // a pass without a change reads nothing, tracked or not
    REQUIRE(pass() == "ok");
    full_read_reason = sent.full_read_reason;
    REQUIRE(pass() == "ok");
    REQUIRE(pass() == "ok");
    skipped_unless(full_read_reason.empty(), "writes cannot be tracked: " + full_read_reason);
  }
  bool is_tracked() const { return full_read_reason.empty() && sent.full_read_reason.empty(); }
  bool is_equal() const {
    return os::read_file(table, 1 << 30).value() == os::read_file(mirrored, 1 << 30).value();
  }

  Prng random{1};
  std::string full_read_reason;  // of the probe
  std::string table = source + "/table";
  std::string mirrored = mirror.data_path() + "/table";
};

// Changes a file in every way, until it is destroyed. It is still while its mutex is locked.
class RandomWriter {
 public:
  explicit RandomWriter(const std::string& path)
      : file_(open(path.c_str(), O_RDWR)),
        direct_(open(path.c_str(), O_RDWR | O_DIRECT)),
        map_(static_cast<char*>(
            mmap(nullptr, kTableBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file_.get(), 0))),
        thread_([this] {
          for (; !is_over_; usleep(500)) change();
        }) {}
  ~RandomWriter() {
    is_over_ = true;
    thread_.join();
    munmap(map_, kTableBytes);
  }

  std::mutex mutex;

 private:
  void change() {
    constexpr off_t kPage = 4'096;
    const std::lock_guard lock(mutex);
    const auto below = [&](off_t limit) {
      return static_cast<off_t>(random_.below(static_cast<uint64_t>(limit)));
    };
    const int file = file_.get();
    const off_t at = below(kTableBytes / kPage - 4) * kPage;
    const off_t size = lseek(file, 0, SEEK_END);
    alignas(kPage) char data[2 * kPage];
    noise(random_, sizeof data).copy(data, sizeof data);
    const off_t what = below(11);
    [[maybe_unused]] long result = 0;
    if (what == 0) result = pwrite(file, data, 100, at + below(kPage));
    if (what == 1)
      map_[at + below(kPage)] = data[0], ++map_[0];  // one page is dirty again and again
    if (what == 2) result = pwrite(direct_.get(), data, sizeof data, at);
    if (what == 3) fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, at + 10, 2 * kPage);
    if (what == 4) fallocate(file, FALLOC_FL_ZERO_RANGE, at + 10, 2 * kPage);
    if (what == 5) result = pwrite(file, data, 300, size);
    if (what == 6) result = ftruncate(file, kTableBytes + below(50'000));
    if (what == 7) fallocate(file, 0, size, 3 * kPage);
    if (what == 8) fallocate(file, FALLOC_FL_INSERT_RANGE, at, kPage);
    if (what == 9 && size > kTableBytes + kPage)
      fallocate(file, FALLOC_FL_COLLAPSE_RANGE, at, kPage);
    if (loff_t from = below(kTableBytes / 2), to = at; what == 10)
      result = copy_file_range(file, &from, file, &to, 1'000, 0);
  }

  const os::FileHandle file_;
  const os::FileHandle direct_;
  char* const map_;
  Prng random_{2};
  std::atomic<bool> is_over_ = false;
  std::thread thread_;
};

void compare_passes(int count) {
  TrackedTree tree;
  if (!tree.is_tracked()) return;
  tree.settling_delay = milliseconds(50);  // a longer one would hide what is missed
  RandomWriter writer(tree.table);
  std::unique_lock frozen(writer.mutex, std::defer_lock);
  tree.writers.before_pause = [&] { frozen.lock(); };
  int tracked = 0;
  for (int number = 0, compared = 0; compared < count; ++number) {
    CAPTURE(number);
    // Some passes fail after their changes were sent.
    tree.writers.resumed = number % 10 == 9 ? unavailable("lost") : Status();
    const bool has_succeeded = tree.pass() == "ok";
    if (!frozen) continue;  // nothing had changed
    REQUIRE(has_succeeded == tree.writers.resumed.ok());
    if (has_succeeded) REQUIRE(tree.is_equal());
    compared += has_succeeded;
    tracked += has_succeeded && tree.is_tracked();
    frozen.unlock();
  }
  CHECK(tracked > count * 9 / 10);
}

TEST_CASE("tracked passes miss no kind of write") { compare_passes(30); }

TEST_CASE("slow: a thousand tracked passes miss no kind of write") { compare_passes(1'000); }

// On a kernel that drops samples, about one of 15,000 was missing
// (docs/internals/design/volumes.md#tracking).
TEST_CASE("slow: each write is tracked, or the tracker knows that it has lost track") {
  const layers::TempDir directory;
  const std::string path = directory.path() + "/table";
  write_at(path, 0, std::string(kMinTrackedFileBytes, 'x'));
  const os::FileHandle file(open(path.c_str(), O_RDWR | O_DIRECT));
  alignas(4'096) const char page[4'096] = {};
  ChangeTracker tracker;
  Entry entry;
  Layout layout;
  entry.size = kMinTrackedFileBytes;
  int writes = 0;
  int tracked = 0;
  for (const Instant end = os::steady_now() + seconds(15); os::steady_now() < end; ++writes) {
    const auto changes = tracker.examine(file.get(), entry.size, entry, layout);
    if (skipped_unless(changes && changes->epoch != 0,
                       "writes cannot be tracked: " + tracker.end_pass(true)))
      return;
    REQUIRE_FALSE(changes->ranges.empty());
    tracked += changes->is_tracked;
    entry.epoch = changes->epoch;
    layout = {changes->mappings};
    for (int i = 0; i < 2; ++i) tracker.begin_round({});  // these calls forget the last write
    tracker.end_round();
    tracker.end_pass(true);
    REQUIRE(pwrite(file.get(), page, sizeof page, 0) > 0);
  }
  CHECK(tracked > writes * 9 / 10);
}

TEST_CASE("a file that was still in memory at the first copy is not read again") {
  MirroredTree tree;
  Prng random(1);
  write_at(tree.source + "/table", 0, noise(random, kTableBytes));
  tree.settling_delay = {};
  REQUIRE(tree.pass() == "ok");
  if (!tree.sent.full_read_reason.empty()) return;  // TrackedTree reports it
  const uint64_t before = bytes_read_by_this_thread();
  REQUIRE(tree.pass() == "ok");
  CHECK(bytes_read_by_this_thread() - before < kTableBytes / 10);
}

TEST_CASE("a pass reads what was written, also after a failed one, and no reserved space") {
  TrackedTree tree;
  if (!tree.is_tracked()) return;
  REQUIRE(fallocate(os::FileHandle(open(tree.table.c_str(), O_RDWR)).get(), 0, 0,
                    4 * kTableBytes) == 0);
  tree.settling_delay = kSettlingDelay;
  const uint64_t before = bytes_read_by_this_thread();
  for (const bool fails : {false, true, false}) {
    write_at(tree.table, 100'000, noise(tree.random, 10));
    tree.writers.resumed = fails ? unavailable("lost") : Status();
    CHECK((tree.pass() != "ok") == fails);
  }
  CHECK(bytes_read_by_this_thread() - before < kTableBytes / 8);
  CHECK(tree.is_equal());
  struct stat info{};
  REQUIRE(stat(tree.mirrored.c_str(), &info) == 0);
  CHECK(info.st_blocks * 512 < 2 * kTableBytes);

  tree.index = {};
  REQUIRE(tree.pass() == "ok");
  CHECK(tree.sent.full_read_reason ==
        "the daemon has restarted, or the disk or the mirror has changed");
}

TEST_CASE(
    "a comparison goes on in the next pass, repairs the mirror, and keeps a damage of the owner "
    "from it") {
  TrackedTree tree;
  tree.settling_delay = kSettlingDelay;
  write_at(tree.source + "/zero", 0, "last");
  REQUIRE(tree.pass() == "ok");
  tree.comparison_time = Duration{1};
  const auto compare = [&] {
    ++tree.comparison;
    int passes = 0;
    do REQUIRE(tree.pass() == "ok");
    while (++passes < 10 && !tree.sent.difference);
    return std::pair(tree.sent.difference.value_or("no end"), passes);
  };
  write_at(tree.table, 0, "an ordinary change");
  CHECK(compare() == std::pair(std::string(), 2));

  write_at(tree.mirrored, kTableBytes - 1'000, "rot");
  CHECK(compare().first == "\"table\" had changed on the mirror's disk");
  CHECK(tree.is_equal());
  REQUIRE(unlink((tree.mirror.data_path() + "/zero").c_str()) == 0);
  CHECK(compare().first == "\"zero\" had changed on the mirror's disk");
  CHECK(tree.copy() == tree.original());

  REQUIRE(tree.pass() == "ok");
  if (!tree.is_tracked()) return;
  write_at(tree.table, 5, "unseen");
  sync();
  for (int i = 0; i < 2; ++i) tree.index.tracker->begin_round({});  // these calls forget the write
  tree.index.tracker->end_round();
  tree.index.tracker->end_pass(true);
  ++tree.comparison;
  const std::string before = tree.copy();
  CHECK(tree.pass().ends_with("the owner's disk has changed \"table\" without a trace"));
  CHECK(tree.copy() == before);
}

TEST_CASE(
    "the log restores small passes that a power cut has taken from the files, up to a torn one") {
  TrackedTree tree;
  tree.settling_delay = kSettlingDelay;
  tree.is_recovered = true;
  const std::string synced = os::read_file(tree.mirrored, 1 << 30).value();
  for (const off_t size : {kTableBytes / 2, kTableBytes + 77}) {
    REQUIRE(truncate(tree.table.c_str(), size) == 0);
    write_at(tree.table, size - 5'000, noise(tree.random, 100));
    REQUIRE(tree.pass() == "ok");
  }
  const std::string generation = tree.state().generation;
  const std::string log = tree.mirror.path() + "/log";
  const std::string entries = os::read_file(log, 1 << 20).value();
  write_at(log, static_cast<off_t>(entries.find_last_not_of('\0') + 1), entries.substr(0, 40));
  write_at(tree.mirrored, 0, synced);
  REQUIRE(tree.group.recover(tree.cancellation).ok());
  CHECK(tree.is_equal());
  CHECK(tree.state().generation == generation);
  CHECK_FALSE(os::exists(log));
}

}  // namespace
}  // namespace es::mirrors
