#include "core/node/storage/disk_monitor.h"

namespace es::node {

std::vector<WriteQueue::Completion> DiskMonitor::write_done(Step& step, uint64_t id,
                                                            const Status& status) {
  const bool is_late = writes_.oldest_write_age(step.now) >= kDiskTimeout;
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

void DiskMonitor::detect_hang(Step& step) {
  if (hangs() || writes_.oldest_write_age(step.now) < kDiskTimeout) return;
  state_ = Hanging{};  // a failed disk has no write in flight
  step.log("disk").warn("the data disk has not finished a write", {{"timeout", kDiskTimeout}});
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
  if (hangs()) return "the data disk is not responding";
  return std::nullopt;
}

}  // namespace es::node
