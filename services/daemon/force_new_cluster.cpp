// Daemon: forces a new cluster when most managers are permanently lost.

#include <utility>

#include "platform/linux/os/wall_clock.h"
#include "services/daemon/daemon.h"
#include "services/daemon/network_address.h"

namespace es::daemon {

namespace {

// Returns what the disk contains after the batch has been written.
ports::Loaded written(ports::Loaded before, const ports::Batch& batch) {
  ES_ASSERT(batch.reset_log && batch.snapshot && batch.hard_state);
  before.entries.clear();
  before.lost.reset();
  before.snapshot = batch.snapshot;
  before.hard_state = *batch.hard_state;
  for (const auto& [name, value] : batch.records) {
    if (value)
      before.records[name] = *value;
    else
      before.records.erase(name);
  }
  return before;
}

// A user may repeat the flags with which the cluster was created.
bool changes_settings(const api::InitOptions& options, const Cluster& cluster,
                      const wire::Membership& self) {
  const auto differ = []<class T>(const T& requested, const T& current, auto... fields) {
    return ((requested.*fields != T().*fields && requested.*fields != current.*fields) || ...);
  };
  using S = ClusterSpec;
  using N = NetworkPlan;
  return differ(options.spec, cluster.spec, &S::labels, &S::task_history,
                &S::node_certificate_validity, &S::heartbeat, &S::auto_lock) ||
         differ(options.network_plan, cluster.network_plan, &N::chosen_pools, &N::prefix_bits,
                &N::data_port) ||
         (!options.data_path.empty() && options.data_path != self.data_path) ||
         options.availability != NodeAvailability::kActive;
}

}  // namespace

// Ends the member, changes its data on disk, and starts it again. The new member adopts the
// containers, as after a restart of the daemon.
void Daemon::force_new_cluster(const api::InitOptions& options, Done<NodeId> done) {
  if (tables() == nullptr || !tables()->cluster()) {
    return done(Error{
        Errc::kPrecondition,
        "only a manager can force a new cluster; this node does not have the cluster's state"});
  }
  if (changes_settings(options, *tables()->cluster(), member_->node().membership())) {
    return done(
        invalid("a forced new cluster keeps the settings of the old one, except --advertise-addr; "
                "change them afterwards with `swarm update` and `node update`"));
  }
  SocketAddress address;
  if (!options.advertise_address.empty()) {
    auto requested = advertised_address(options.advertise_address, listen_);
    if (!requested.ok()) return done(requested.error());
    address = std::move(*requested);
  }
  const NodeId self = member_->node().membership().node;
  membership_state_ = MembershipState::kEntering;
  member_.reset();
  store_.reset();  // writes the queued batches first
  Status opened = open_store();
  Result<ports::Loaded> loaded =
      opened.ok() ? store_->load() : Result<ports::Loaded>(opened.error());
  // The disk has the cluster's state, perhaps its last copy, so do not replace it.
  if (!loaded.ok()) return done(enter_failed_state(loaded.error()));
  auto batch = node::LocalNode::forced_new_cluster(*loaded, address, os::wall_now());
  if (!batch.ok()) {
    if (const Status resumed = resume(*loaded); !resumed.ok())
      enter_failed_state(resumed.error());
    else
      membership_state_ = MembershipState::kStable;
    return done(batch.error());
  }
  if (loaded->lost) {
    log("log entries up to " + std::to_string(loaded->lost->index) +
        " are corrupt on this node's disk: the new cluster does not have their changes");
  }
  ports::Loaded after = written(std::move(*loaded), *batch);
  store_->write(std::move(*batch),
                [this, self, after = std::move(after), done = std::move(done)](Status status) {
                  if (status.ok()) status = resume(after);
                  if (!status.ok()) return done(enter_failed_state(status.error()));
                  membership_state_ = MembershipState::kStable;
                  log("forced a new cluster; this node is now its only manager");
                  done(self);
                });
}

}  // namespace es::daemon
