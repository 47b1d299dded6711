// How a node handles its disk: finished writes, a disk that fails, and one that works again.
//
// A manager whose disk accepts no writes cannot promise anything. It stops leading and
// acknowledging at once, gives this reason when it refuses requests, and checks the disk regularly.
// When the disk works again, the replica starts from its content, exactly as after a restart of the
// daemon. The agent, its tasks and gossip continue in the meantime. Their records that the disk
// missed are written first.

#include <algorithm>

#include "core/node/leader/versions.h"
#include "core/node/local_node.h"

namespace es::node {

void LocalNode::on(Step& step, const Persisted& event) {
  const bool is_late = writes_.oldest_write_age(step.now) >= kDiskTimeout;
  for (const WriteQueue::Completion& done : writes_.done(step.now, event.id, event.status)) {
    for (const uint64_t raft_batch : done.raft_batches) {
      if (replica_ && !replica_->is_halted()) replica_->write_done(raft_batch, done.status);
    }
  }
  if (writes_.is_suspended() && !disk_error_) disk_failed(step, event.status.error());
  if (!disk_hangs_ || !event.status.ok()) return;
  // A late completion does not clear the error, or a slow disk would come and go with every write.
  // The next write shows whether it is still slow. Add an empty one only if there is no other: it
  // would wait for that one, and be late for this reason alone.
  if (is_late) {
    if (writes_.waiting() == 0 && writes_.overdue_at(kDiskTimeout) == kNever) writes_.add({});
    return;
  }
  disk_hangs_ = false;
  step.legacy_log("the data disk is responding again");
}

void LocalNode::disk_failed(Step& step, const Error& error) {
  disk_error_ = error.message;
  disk_hangs_ = false;
  step.legacy_log(
      "cannot write to disk: " + error.message +
      (replica_ ? "; this manager is out of service" : "; changes on this node are not recorded") +
      " until the disk works again");
  leader_.reset();
  if (replica_) {
    replica_->unquiesce(step);
    replica_->halt();
  }
  release_early_requests(step);
  forwarder_.refuse_all(step, {Errc::kIo, error.message},
                        "The change may have been made: check when the disk works again");
  reopen_backoff_ = kMinReopenBackoff;
  reopen_at_ = step.now + reopen_backoff_;
}

std::optional<std::string> LocalNode::disk_error() const {
  if (disk_error_ || !disk_hangs_) return disk_error_;
  return "the data disk is not responding";
}

std::optional<Error> LocalNode::service_error() const {
  if (outdated_) return Error{Errc::kPrecondition, kOutdated};
  const auto disk = disk_error();
  return disk ? std::optional(Error{Errc::kIo, *disk}) : std::nullopt;
}

// The other managers continue, and so do the tasks of this node. Nothing is written after the last
// entry that this version understands, so an updated daemon continues from there.
void LocalNode::halt_outdated(Step& step) {
  outdated_ = true;
  step.legacy_log(kOutdated);
  leader_.reset();
  release_early_requests(step);
  forwarder_.refuse_all(step, *service_error(),
                        "The change may have been made: ask another manager");
}

// New commands are refused at once, waiting ones when their time is over. Reads continue, because
// they may need no write.
void LocalNode::detect_disk_hang(Step& step) {
  if (disk_hangs_ || writes_.oldest_write_age(step.now) < kDiskTimeout) return;
  disk_hangs_ = true;
  step.legacy_log("the data disk has not finished a write for " +
                  std::to_string(kDiskTimeout.ms() / 1'000) + " s");
}

void LocalNode::reopen_store_if_due(Step& step) {
  if (step.now < reopen_at_) return;
  reopen_at_ = kNever;  // until StoreReopened
  step.out.add(ReopenStore{});
}

void LocalNode::on(Step& step, const StoreReopened& event) {
  if (!disk_error_) return;
  Status reopened = event.loaded.ok() ? Status() : Status(event.loaded.error());
  if (reopened.ok() && replica_) reopened = restart_replica(*event.loaded);
  if (reopened.ok()) {
    disk_error_.reset();
    writes_.resume();
    step.legacy_log("the disk works again");
    return;
  }
  // Log the same cause only once, with or without its details.
  if (!disk_error_->starts_with(reopened.error().message)) {
    step.legacy_log("the disk still does not work: " + reopened.error().message);
  }
  disk_error_ = reopened.error().message;
  reopen_backoff_ = std::min(reopen_backoff_ * 2, kMaxReopenBackoff);
  reopen_at_ = step.now + reopen_backoff_;
}

Status LocalNode::restart_replica(const ports::Loaded& loaded) {
  ES_TRY(auto replica,
         Replica::start(membership_.raft_id, prng_.next(),
                        writes_.has_deferred_reset() ? writes_.deferred_log() : loaded,
                        options_.bounds));
  replica_ = std::move(replica);
  if (fence_reason_) replica_->halt();
  for (const wire::ManagerAddress& manager : membership_.managers) replica_->add_address(manager);
  return {};
}

}  // namespace es::node
