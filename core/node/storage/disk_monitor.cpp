#include "core/node/storage/disk_monitor.h"

#include <algorithm>
#include <utility>

namespace es::node {

std::vector<WriteQueue::Completion> DiskMonitor::write_done(Step& step, uint64_t id,
                                                            const Status& status) {
  const bool is_late = writes_.oldest_write_age(step.now) >=
                       (has_progress(step.now) ? kBusyDiskTimeout : kDiskTimeout);
  auto completions = writes_.done(step.now, id, status);
  if (writes_.is_suspended() && !has_failed()) {
    backoff_.reset();
    state_ = Failed{status.error(), step.now + backoff_.next()};
    step.log("disk").error("cannot write to disk; changes on this node are not recorded",
                           {{"error", status.error()}});
  }
  if (!hangs() || !status.ok()) return completions;
  // A late completion does not clear the error, or a slow disk would come and go with every write.
  // The next write shows whether it is still slow. Add an empty one only if there is no other: it
  // would wait for that one, and be late for this reason alone.
  if (!is_late) {
    state_ = Working{};
    step.log("disk").info("the data disk is responding again");
  } else if (writes_.waiting() == 0 && writes_.overdue_at(kDiskTimeout) == kNever) {
    writes_.add({});
  }
  return completions;
}

void DiskMonitor::reopened(Step& step, const Status& status) {
  if (status.ok()) {
    state_ = Working{};
    writes_.resume();
    return step.log("disk").info("the disk works again");
  }
  // The same kind of failure is logged only once.
  if (std::get<Failed>(state_).error.code != status.error().code)
    step.log("disk").error("the disk still does not work", {{"error", status.error()}});
  state_ = Failed{status.error(), step.now + backoff_.next()};
}

// The first check for a write only finds the value to compare with.
void DiskMonitor::checked(Instant now, uint64_t completed_writes) {
  const bool is_recent = now < checked_at_ + kDiskTimeout;
  if (std::exchange(completed_writes_, completed_writes) != completed_writes && is_recent)
    progress_until_ = now + kDiskTimeout;
  checked_at_ = now;
}

Instant DiskMonitor::check_due() const {
  return std::max(writes_.overdue_at(kDiskCheckInterval), next_check_);
}

void DiskMonitor::detect_hang(Step& step) {
  if (step.now >= check_due()) {
    next_check_ = step.now + kDiskCheckInterval;
    step.out.add(CheckDisk{});
  }
  const Duration age = writes_.oldest_write_age(step.now);
  const bool is_busy = has_progress(step.now);
  if (age < (is_busy ? kBusyDiskTimeout : kDiskTimeout)) {
    // A card may pause for some seconds to collect its garbage.
    if (!hangs() || !is_busy || is_overloaded()) return;
    state_ = Working{};
    return step.log("disk").info("the data disk is responding again");
  }
  if (hangs()) return;
  state_ = Hanging{is_busy};  // a failed disk has no write in flight
  step.log("disk").warn("the data disk has not finished a write",
                        {{"timeout", is_busy ? kBusyDiskTimeout : kDiskTimeout}});
}

Instant DiskMonitor::hang_deadline() const {
  if (hangs()) return check_due();
  return std::min({check_due(), writes_.overdue_at(kBusyDiskTimeout),
                   std::max(writes_.overdue_at(kDiskTimeout), progress_until_)});
}

void DiskMonitor::advance(Step& step) {
  writes_.advance(step);
  auto* failed = std::get_if<Failed>(&state_);
  if (failed == nullptr || step.now < failed->reopen_at) return;
  failed->reopen_at = kNever;
  step.out.add(ReopenStore{});
}

Instant DiskMonitor::next_deadline() const {
  const auto* failed = std::get_if<Failed>(&state_);
  return failed != nullptr ? failed->reopen_at : writes_.next_deadline();
}

std::optional<std::string> DiskMonitor::error() const {
  if (const auto* failed = std::get_if<Failed>(&state_)) return failed->error.message;
  if (is_overloaded()) return "the data disk is so busy that a write takes more than a minute";
  if (hangs()) return "the data disk is not responding";
  return std::nullopt;
}

}  // namespace es::node
