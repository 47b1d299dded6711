#pragma once
// DiskMonitor: knows whether the disk works, hangs or has failed, and checks a failed disk
// regularly. The agent, its tasks and gossip continue in the meantime. Their records that the disk
// missed are written first when it works again.

#include <optional>
#include <string>
#include <variant>

#include "core/base/backoff.h"
#include "core/node/storage/write_queue.h"

namespace es::node {

// Backoff before a failed disk is checked again. It doubles after each check, which reads the whole
// store. The maximum bounds how long a manager stays out of service after its disk works again.
constexpr Duration kMinReopenBackoff = milliseconds(500);
constexpr Duration kMaxReopenBackoff = seconds(4);

// While a write is late, the device is asked this often whether it completes other requests.
constexpr Duration kDiskCheckInterval = seconds(1);
// If it does, the disk is only busy, and a write may take this long.
constexpr Duration kBusyDiskTimeout = seconds(60);

class DiskMonitor {
 public:
  explicit DiskMonitor(WriteQueue& writes) : writes_(writes) {}

  // The store has finished the write `id`. Returns the results that Raft waits for.
  std::vector<WriteQueue::Completion> write_done(Step& step, uint64_t id, const Status& status);
  // The result of ReopenStore. Pre: has_failed().
  void reopened(Step& step, const Status& status);
  // The result of CheckDisk.
  void checked(Instant now, uint64_t completed_writes);
  // The disk hangs once a write waits and the device has completed nothing for kDiskTimeout, or once
  // a write has taken kBusyDiskTimeout. Call it no later than hang_deadline().
  void detect_hang(Step& step);
  Instant hang_deadline() const;
  // Submits the waiting writes, or checks a failed disk if that is due.
  void advance(Step& step);
  Instant next_deadline() const;

  bool hangs() const { return std::holds_alternative<Hanging>(state_); }
  // Returns true if the disk hangs although its device works, only too slowly.
  bool is_overloaded() const { return hangs() && std::get<Hanging>(state_).is_overloaded; }
  // Returns true if a write is late, and the device completes others.
  bool is_busy(Instant now) const { return has_progress(now) && !hangs(); }
  bool has_failed() const { return std::holds_alternative<Failed>(state_); }
  // Why the disk accepts no writes; empty if it works.
  std::optional<std::string> error() const;

 private:
  struct Working {};
  // The disk neither finishes nor refuses a write.
  struct Hanging {
    bool is_overloaded = false;
  };
  struct Failed {
    Error error;        // the last one
    Instant reopen_at;  // kNever while a check is in progress
  };

  bool has_progress(Instant now) const { return now < progress_until_; }
  Instant check_due() const;

  WriteQueue& writes_;
  Instant next_check_{0};  // at the earliest
  Instant checked_at_ = Instant{} - kBusyDiskTimeout;
  uint64_t completed_writes_ = 0;  // at that time
  Instant progress_until_{0};      // kDiskTimeout after the last sign that the device works
  std::variant<Working, Hanging, Failed> state_;
  Backoff backoff_{kMinReopenBackoff, kMaxReopenBackoff};
};

}  // namespace es::node
