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

class DiskMonitor {
 public:
  explicit DiskMonitor(WriteQueue& writes) : writes_(writes) {}

  // The store has finished the write `id`. Returns the results that Raft waits for.
  std::vector<WriteQueue::Completion> write_done(Step& step, uint64_t id, const Status& status);
  // The result of ReopenStore. Pre: has_failed().
  void reopened(Step& step, const Status& status);
  // The disk hangs once a write has taken kDiskTimeout. Call it no later than hang_deadline().
  void detect_hang(Step& step);
  Instant hang_deadline() const { return hangs() ? kNever : writes_.overdue_at(kDiskTimeout); }
  // Submits the waiting writes, or checks a failed disk if that is due.
  void advance(Step& step);
  Instant next_deadline() const;

  bool hangs() const { return std::holds_alternative<Hanging>(state_); }
  bool has_failed() const { return std::holds_alternative<Failed>(state_); }
  // Why the disk accepts no writes; empty if it works.
  std::optional<std::string> error() const;

 private:
  struct Working {};
  struct Hanging {};  // the disk neither finishes nor refuses a write
  struct Failed {
    Error error;        // the last one
    Instant reopen_at;  // kNever while a check is in progress
  };

  WriteQueue& writes_;
  std::variant<Working, Hanging, Failed> state_;
  Backoff backoff_{kMinReopenBackoff, kMaxReopenBackoff};
};

}  // namespace es::node
