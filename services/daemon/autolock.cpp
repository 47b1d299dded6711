// Daemon: reconciles the lock of the data disk with the cluster's autolock setting
// (docs/decisions/0019-locks-and-authorities.md).

#include "platform/linux/os/atomic_file.h"
#include "services/daemon/daemon.h"

namespace es::daemon {

Status Daemon::unlock(std::string_view key) {
  if (!is_locked()) return Error{Errc::kConflict, "swarm is not locked"};
  ES_CHECK(vault_.unlock(key));
  if (Status opened = open_membership(); !opened.ok()) {  // the user can try again
    runtime_.reset();
    store_.reset();
    return opened;
  }
  if (is_locked()) membership_state_ = MembershipState::kStable;
  return {};
}

// The data key of the empty store has been on the disk in clear, and a card may keep old blocks.
// Until enter() removes the mark, the next daemon erases everything, because the operator has not
// seen the unlock key yet.
Status Daemon::start_locked(std::string_view unlock_key) {
  ES_CHECK(close_and_erase());
  ES_CHECK(os::write_file_atomically(options_.leave_marker_path(), {}, 0600));
  ES_CHECK(vault_.start_locked(unlock_key));
  ES_CHECK(open_store());
  ES_CHECK(store_->load());
  return {};
}

// Returns nothing if the disk has the right lock, or if this node does not know. As in Swarm,
// workers have none.
std::optional<std::string> Daemon::desired_lock() const {
  if (!member_ || member_->node().has_left()) return std::nullopt;
  const auto cluster = tables() == nullptr ? nullptr : tables()->cluster();
  const bool is_worker =
      tables() == nullptr && member_->identity().self().role == NodeRole::kWorker;
  if (!cluster && !is_worker) return std::nullopt;
  const std::string key = cluster ? cluster->unlock_key : "";
  return vault_.has_lock(key) ? std::nullopt : std::optional(key);
}

// After a start, the Raft log is replayed. An outdated key, or none, must not be written to the
// disk, so a manager first waits for a read barrier.
void Daemon::reconcile_lock() {
  if (is_checking_lock_ || lock_retry_timer_.armed() || !desired_lock()) return;
  // A demoted manager deletes its log first.
  if (tables() == nullptr && member_->node().writes().waiting() > 0)
    return lock_retry_timer_.after(milliseconds(100));
  const auto change = [this](const Status& current) {
    is_checking_lock_ = false;
    const auto key = current.ok() ? desired_lock() : std::nullopt;
    if (!key) return;
    if (const Status changed = vault_.set_lock(*key); !changed.ok()) {
      lock_retry_timer_.after(seconds(10));
      return warn("cannot change the lock of this node: " + changed.error().message);
    }
    log(key->empty() ? "this node no longer needs an unlock key"
                     : "this manager needs the current unlock key at its next start");
  };
  is_checking_lock_ = true;
  if (tables() == nullptr) return change({});
  member_->driver().barrier(change);
}

}  // namespace es::daemon
