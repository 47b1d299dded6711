#pragma once
// SavedLogStore: keeps saved logs in encrypted files, one for each task, and limits the writes to
// the card. A log that may not be written yet waits in memory
// (docs/internals/design/tasks.md#saved-logs).

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "core/base/log.h"
#include "core/base/rate_limiter.h"
#include "platform/linux/crypto/aead.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/logs/saved_log.h"

namespace es::daemon {

// Below the file system, a file and its removal cost up to 144 kB, most of it for ext4's journal.
// This interval keeps that below 15 MB a day.
constexpr Duration kSavedLogInterval = minutes(14);
// A log is deleted with its task, which in a crash loop is after 8 minutes. If that leaves a service
// without a file, its next one is written early, but at most this often: 35 MB a day.
constexpr Duration kMinSavedLogInterval = minutes(6);
// Covers the restarts of two crash loops until their backoff is at its limit.
constexpr int kSavedLogBurst = 16;
// Beyond these, the oldest log is dropped. A log usually has at most 20 kB, and never 100 kB.
constexpr size_t kMaxSavedLogs = 512;
constexpr size_t kMaxUnwrittenLogBytes = 1 << 20;

class SavedLogStore {
 public:
  struct Options {
    std::string directory;  // created with the first file
    crypto::Aead cipher;
  };

  SavedLogStore(loop::Loop& loop, loop::Post post, Options options, Logger log);
  // Writes the newest waiting log of each service, and blocks until that is done.
  ~SavedLogStore();

  // Replaces the task's log. Does nothing if `log` is empty or the same. The first log of a service
  // in 24 hours is written at once. A failed write is logged.
  void save(ServiceId service, TaskId task, const SavedLog& log);
  // Returns nothing if the task has none, or if its file is damaged.
  std::optional<SavedLog> find(TaskId task) const;
  bool contains(TaskId task) const { return entries_.contains(task); }
  std::vector<TaskId> tasks() const;
  void remove(TaskId task);

 private:
  struct Entry {
    ServiceId service = {};
    uint64_t sequence = 0;    // the order of the calls of save(); 0: from an earlier daemon
    std::string sealed = {};  // the content of the file, until it is written
    bool is_waiting = false;  // for the rate limit
    bool has_file = false;
  };

  std::string path_of(TaskId task) const { return options_.directory + "/" + task.to_string(); }
  bool is_first_failure(ServiceId service);
  std::optional<TaskId> next_waiting() const;
  void write_waiting();
  void write(TaskId task);
  void enforce_limits();

  loop::Loop& loop_;
  Options options_;
  Logger log_;
  std::map<TaskId, Entry> entries_;
  uint64_t last_sequence_ = 0;
  struct Writes {
    Instant first;      // entries are removed after 24 hours
    uint64_t last = 0;  // the sequence of the newest log that was written
  };
  std::map<ServiceId, Writes> services_;
  Instant written_at_;        // of the last file
  RateLimiter<int> limiter_;  // one key
  loop::Timer timer_;         // only while a log waits
  loop::Jobs disk_;
};

}  // namespace es::daemon
