#include "services/daemon/membership/autolock.h"

namespace es::daemon {

// Returns nothing if the disk has the right lock, or if this node does not know. As in Swarm,
// workers have none.
std::optional<std::string> Autolock::desired_lock() const {
  const Member* const member = node_.member.get();
  if (member == nullptr || member->node().has_left()) return std::nullopt;
  const auto cluster = node_.member.cluster_row();
  const bool is_worker =
      node_.member.tables() == nullptr && member->identity().self().role == NodeRole::kWorker;
  if (!cluster && !is_worker) return std::nullopt;
  // The key of a former manager must never be on the disk in clear.
  if (!cluster && node_.data.key_renewal().has_sealed_cluster_state()) return std::nullopt;
  const std::string key = cluster ? cluster->unlock_key : "";
  return node_.data.vault().has_lock(key) ? std::nullopt : std::optional(key);
}

// After a start, the Raft log is replayed. An outdated key, or none, must not be written to the
// disk, so a manager first waits for a read barrier.
void Autolock::reconcile() {
  if (is_checking_ || retry_timer_.armed() || !desired_lock()) return;
  // A demoted manager deletes its log first.
  if (node_.member.tables() == nullptr && node_.member.get()->node().writes().waiting() > 0)
    return retry_timer_.after(milliseconds(100));
  const auto change = [this](const Status& current) {
    is_checking_ = false;
    const auto key = current.ok() ? desired_lock() : std::nullopt;
    if (!key) return;
    // A store that was set aside has the same data key, and may be a manager's.
    Status changed = key->empty() ? node_.data.remove_damaged_store() : Status();
    if (changed.ok()) changed = node_.data.vault().set_lock(*key);
    if (!changed.ok()) {
      retry_timer_.after(seconds(10));
      return node_.host.warn("cannot change the lock of this node: " + changed.error().message);
    }
    if (key->empty())
      node_.log.info("this node no longer needs an unlock key");
    else
      node_.log.info("this manager needs the current unlock key at its next start");
  };
  is_checking_ = true;
  if (node_.member.tables() == nullptr) return change({});
  node_.member.barrier(change);
}

}  // namespace es::daemon
