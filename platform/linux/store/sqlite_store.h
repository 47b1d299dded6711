#pragma once
// SqliteStore: implements the storage port with SQLite (edge_db.h). A separate thread owns the
// database. While it syncs one transaction, new batches wait in a queue, and the next transaction
// contains all of them: group commit without a timer. After the first error, the database handle is
// unusable, because the page cache may differ from the disk after a failed sync. reopen() discards
// both and reads the disk again.
//
//   SqliteStore store({.dir = "/var/lib/edgeswarm/store", .aead = &aead, .post = loop_post});
//   auto loaded = store.load();
//   store.write(batch, done);
//
// If load() returns kCorrupt, the store is not changed. If it reports lost entries, the store is
// not changed before the first write.

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "core/base/log.h"
#include "core/ports/store.h"
#include "platform/linux/crypto/aead.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/store/directory_disk.h"
#include "platform/linux/store/geometry.h"

namespace es::store {

class EdgeDb;

struct StoreOptions {
  std::string dir;                     // created with mode 0700 if missing
  const crypto::Aead* aead = nullptr;  // must outlive the store; only the store uses it
  // Runs a function on the loop's thread, in the order of the calls. The store calls this from its
  // own thread.
  std::function<void(std::function<void()>)> post;
  Logger log = {};  // for corruption and recovery; used on any thread

  Geometry geometry = {};
  // These bound the memory while the disk is slow; beyond them, write() fails with kLimit.
  size_t max_queue_batches = 4096;
  size_t max_queue_bytes = 16 << 20;  // an empty queue accepts one larger batch
  Disk* disk = nullptr;               // for tests: used instead of `dir`
  // Called on the store's thread before each batch is written, and may use `aead`. An error counts
  // as one of the disk.
  std::function<Status(const ports::Batch&)> before_commit = nullptr;
  std::string reserve_path = {};  // see DirectoryDisk
  // Called each time before the files are opened. It may replace them, and `*aead`.
  std::function<Status()> before_open = nullptr;
  // Called on the thread that writes, before its first write.
  std::function<void()> on_thread_start = nullptr;
};

struct StoreCounters {
  uint64_t batches = 0;
  uint64_t transactions = 0;
  uint64_t entries = 0;
  uint64_t rejected = 0;  // batches, because the queue was full
  uint64_t queued = 0;    // batches now
  Histogram flush_durations;
  Wear wear;  // since the store was created; the others count from the start of this object
};

class SqliteStore final : public ports::Store {
 public:
  explicit SqliteStore(StoreOptions options);
  // Writes the queued batches, and posts their completions.
  ~SqliteStore() override;

  // Call it once. Errors: kCorrupt with what and where, kUnsupported, kIo.
  Result<ports::Loaded> load() override;
  // Pre: load() succeeded.
  void write(ports::Batch batch, std::function<void(Status)> done) override;
  void reopen(std::function<void(Result<ports::Loaded>)> done) override;
  // After all earlier writes: closes the files, calls `work` with their content on the store's thread,
  // and opens them again. An error of `work` only goes to `done`. Pre: load() succeeded.
  void while_closed(std::function<Status(const ports::Loaded&)> work,
                    std::function<void(Status)> done);
  uint64_t completed_writes() const override {
    // An idle device is not what a late write waits for, whatever it has written for others.
    const auto counters = os::read_block_counters(counters_file_);
    return counters && counters->requests_in_flight > 0 ? counters->completed_writes : 0;
  }

  StoreCounters counters() const;

 private:
  struct Request {
    ports::Batch batch;
    std::function<void(Status)> done;
    size_t bytes = 0;
    bool rejected = false;  // the queue was full: the batch is dropped, but `done` is called
    std::function<void()> action = nullptr;  // instead of a batch; it is a group of its own
  };
  using Group = std::deque<Request>;

  Result<ports::Loaded> open_database();
  void run();
  void queue_action(std::function<void()> action);
  Status run_while_closed(const std::function<Status(const ports::Loaded&)>& work);
  void reopen_database(std::function<void(Result<ports::Loaded>)> done);
  void record_result(const Status& status);
  Group take_group();
  Status commit(const Group& group);
  void complete(Group group, const Status& status);

  StoreOptions options_;
  // The store's own directory may not exist yet.
  const std::string counters_file_ =
      os::block_counters_file(options_.dir.substr(0, options_.dir.rfind('/')));
  // After load(), only thread_ uses these.
  DirectoryDisk directory_;
  Disk& disk_;
  std::unique_ptr<EdgeDb> edge_;

  mutable std::mutex mutex_;
  std::condition_variable queue_changed_;
  std::deque<Request> queue_;     // guarded by mutex_
  size_t queue_bytes_ = 0;        // guarded by mutex_
  bool stopping_ = false;         // guarded by mutex_
  std::optional<Error> failure_;  // guarded by mutex_
  StoreCounters counters_;        // guarded by mutex_
  std::thread thread_;
};

// True if `dir` once contained a complete store, even if it is damaged or gone now.
bool was_created(const std::string& dir);

}  // namespace es::store
