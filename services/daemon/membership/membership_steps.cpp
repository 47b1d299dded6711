#include "services/daemon/membership/membership_steps.h"

#include <utility>

#include "core/base/printable.h"
#include "platform/linux/os/systemd.h"
#include "platform/linux/os/wall_clock.h"
#include "services/daemon/upgrade/successor.h"

namespace es::daemon {

namespace {

// Between attempts to open the store. Must stay below the 60 s by which each attempt extends
// systemd's start timeout.
constexpr Duration kDiskRetryInterval = seconds(5);

// How often `init` looks for the leader's first commits, which take about one sync of the disk.
constexpr Duration kLeaderPollInterval = milliseconds(5);

// Returns what the disk contains after the batch has been written. Pre: the batch has no entries, and a
// snapshot only if it replaces the whole log.
ports::Loaded written(ports::Loaded before, const ports::Batch& batch) {
  if (batch.reset_log || batch.snapshot) {
    before.entries.clear();
    before.lost.reset();
    before.snapshot = batch.snapshot;
  }
  if (batch.hard_state) before.hard_state = *batch.hard_state;
  for (const auto& [name, value] : batch.records) {
    if (value)
      before.records[name] = *value;
    else
      before.records.erase(name);
  }
  return before;
}

}  // namespace

MembershipSteps::MembershipSteps(const Resources& resources, Report report)
    : node_(resources),
      report_(std::move(report)),
      kept_addresses_(resources.loop, resources.post, resources.settings,
                      resources.log.with_component("host")),
      supervisor_(
          resources,
          [this](std::string reason) { report_(membership::MemberEnded{std::move(reason)}); }),
      leader_poll_timer_(resources.loop, [this] { await_leader(); }) {}

void MembershipSteps::run(membership::Step step, const RequestOptions& options) {
  using enum membership::Step;
  constexpr auto kRefused = membership::Outcome::kRefused;
  const auto end_later = [this, step] { end(step); };
  // A new membership would have this program's feature level.
  if ((step == kCreateCluster || step == kRequestAdmission) &&
      trial_feature_level().value_or(kFeatureLevel) != kFeatureLevel)
    return end(step, unavailable("a new program is on trial on this node; try again in a minute"),
               kRefused);
  switch (step) {
    case kUnlock:
      return end(step, node_.data.vault().unlock(std::get<std::string>(options)), kRefused);
    case kOpenStore:
    case kAwaitStore:
      return end(step, open_store(step == kAwaitStore));
    case kAdoptContainers:
      return adopt_containers();
    case kCloseDisk:
      node_.containers.serve_while_locked();
      return node_.data.close_store();
    case kStartMember:
      return end(step, start_member());
    case kCreateCluster: {
      const auto& init = std::get<api::InitOptions>(options);
      return init.restored_state.empty() ? end(step, create(init), kRefused) : restore(init);
    }
    case kRequestAdmission:
      return request_admission(std::get<api::JoinOptions>(options));
    case kSaveMembership:
      return save_membership();
    case kAwaitLeader:
      leader_poll_end_ = node_.loop.now() + membership::kInitTimeout;
      return await_leader();
    case kRollBackJoin:
      return roll_back_join();
    case kCheckForce:
      return end(step, check_force(std::get<api::InitOptions>(options)), kRefused);
    case kForceNewCluster:
      return force_new_cluster();
    case kUnfence:
      return unfence();
    case kAnnounceLeave:
      return node_.member.get()->driver().leave();
    case kFlush:
      return;
    case kErase:
      supervisor_.stop();
      supervisor_.remove_routes();
      node_.member.notify(api::NodeStatusChanged{});
      return end(step, node_.data.erase());
    case kStopContainers:
      entering_.reset();
      return node_.containers.stop_orphans(std::exchange(adopted_, {}), end_later);
    case kKillContainers:
      return node_.containers.kill_orphans(end_later);
    case kAwaitUnmounts:
      return node_.images.after_unmounts(end_later);
  }
}

void MembershipSteps::end(membership::Step step, const Status& status,
                          membership::Outcome on_error) {
  kept_addresses_.membership_changed();
  report_(status.ok() ? membership::StepEnded{step}
                      : membership::StepEnded{step, on_error, status.error()});
}

// If `may_wait` and the board has been in use, waits until its disk is readable and writable. The
// disk may recover by itself, and there may be no one to restart the daemon.
Status MembershipSteps::open_store(bool may_wait) {
  const std::string directory = node_.settings.store_dir();
  auto loaded = open_or_replace_store();
  while (may_wait && !loaded.ok() && loaded.error().code == Errc::kIo &&
         store::was_created(directory)) {
    node_.log.error("cannot open the store; retrying",
                    {{"error", loaded.error()}, {"interval", kDiskRetryInterval}});
    os::notify_systemd("EXTEND_TIMEOUT_USEC=60000000\nSTATUS=" + one_line(loaded.error().message));
    node_.loop.run_until(node_.loop.now() + kDiskRetryInterval, [] { return false; });
    loaded = open_or_replace_store();
  }
  ES_TRY(loaded_, std::move(loaded));
  if (loaded_.lost) {
    node_.host.warn(
        "the data disk has corrupt log entries, up to entry " +
        std::to_string(loaded_.lost->index) + " (the damaged data is in " + directory +
        "/rot); this manager does not vote until the other managers have sent these entries again");
  }
  return {};
}

Result<ports::Loaded> MembershipSteps::open_or_replace_store() {
  auto loaded = node_.data.open_store();
  if (loaded.ok() || loaded.error().code != Errc::kCorrupt) return loaded;
  const std::string damage =
      "the store in " + node_.settings.store_dir() + " is damaged: " + loaded.error().message;
  loaded = node_.data.replace_store();
  if (!loaded.ok()) return Error{loaded.error().code, damage + "; " + loaded.error().message};
  node_.host.warn(damage + "; what was left of it is set aside as " +
                  node_.settings.damaged_store_dir() + ", and this node has a new store");
  const auto membership = node::LocalNode::membership_on(*loaded).value_or(std::nullopt);
  if (membership && membership->lost_raft_id != 0) {
    node_.host.warn(
        "this manager has lost its Raft log, and is a worker until the other managers have added "
        "it again; if they are no majority without it, run `edgeswarm init --force-new-cluster` "
        "on one of them");
  }
  return loaded;
}

void MembershipSteps::adopt_containers() {
  constexpr auto kStep = membership::Step::kAdoptContainers;
  auto adopted = node_.containers.adopt();
  if (!adopted.ok()) return end(kStep, adopted.error());
  adopted_ = std::move(*adopted);
  const auto found = node::LocalNode::membership_on(loaded_);
  if (!found.ok()) return end(kStep, found.error());
  report_(membership::StepEnded{
      kStep, *found ? membership::Outcome::kDone : membership::Outcome::kNoMembership});
}

Status MembershipSteps::start_member() {
  auto identity =
      entering_ ? Result(entering_->identity.copy()) : node_.data.vault().load_identity();
  if (!identity.ok())
    return prefixed("this node is in a cluster, but its identity cannot be used: ",
                    identity.error());
  const Status started = supervisor_.start(std::move(*identity), std::exchange(loaded_, {}),
                                           std::exchange(adopted_, {}));
  if (!started.ok() && started.error().code == Errc::kCorrupt)
    return node_.data.with_remedy(started.error().message);
  ES_CHECK(started);
  entering_.reset();
  return {};
}

Status MembershipSteps::create(const api::InitOptions& options) {
  ES_TRY(entering_, create_cluster(options, node_.settings, node_.host.description()));
  return {};
}

void MembershipSteps::restore(const api::InitOptions& options) {
  constexpr auto kStep = membership::Step::kCreateCluster;
  auto restored = restore_cluster(options, node_.settings, node_.host.description());
  if (!restored.ok()) return end(kStep, restored.error(), membership::Outcome::kRefused);
  entering_ = std::move(restored->membership);
  probe_ = std::make_unique<ManagerProbe>(node_.loop, entering_->identity, restored->addresses,
                                          [this](const Status& is_alone) {
                                            probe_.reset();
                                            if (!is_alone.ok()) entering_.reset();
                                            end(kStep, is_alone, membership::Outcome::kRefused);
                                          });
}

void MembershipSteps::request_admission(const api::JoinOptions& options) {
  constexpr auto kStep = membership::Step::kRequestAdmission;
  auto plan = plan_join(options, node_.settings, node_.host.description());
  if (!plan.ok()) return end(kStep, plan.error(), membership::Outcome::kRefused);
  incarnation_ = plan->request.incarnation;
  joiner_ = std::make_unique<Joiner>(
      node_.loop, plan->token, std::move(plan->managers), std::move(plan->request),
      [this, options, listen = plan->requested_listen](Result<JoinResult> joined) {
        joiner_.reset();
        if (!joined.ok()) return end(kStep, joined.error(), membership::Outcome::kRefused);
        admitted_ = std::move(joined->membership);
        admitted_.advertise = options.advertise_address;
        admitted_.listen = listen;
        admitted_.data_path = options.data_path;
        entering_ = NewMembership{std::move(joined->identity),
                                  node::LocalNode::joined(admitted_, incarnation_),
                                  std::move(joined->unlock_key)};
        end(kStep);
      });
}

// Saves the identity first: a membership without an identity cannot start, while an identity
// without a membership is overwritten by the next one.
void MembershipSteps::save_membership() {
  constexpr auto kStep = membership::Step::kSaveMembership;
  const bool has_lock = !entering_->unlock_key.empty();
  Status saved = has_lock ? node_.data.start_locked(entering_->unlock_key) : Status();
  if (saved.ok()) saved = node_.data.vault().save_identity(entering_->identity);
  if (!saved.ok())
    return end(kStep, saved,
               has_lock ? membership::Outcome::kFailed : membership::Outcome::kRefused);
  loaded_ = written({}, entering_->first_batch);
  node_.data.store().write(std::move(entering_->first_batch), [this](Status status) {
    // start_locked() has set the marker
    if (status.ok() && node_.data.has_leave_marker()) status = node_.data.remove_leave_marker();
    end(kStep, status);
  });
}

void MembershipSteps::await_leader() {
  const state::Tables* const tables = node_.member.tables();
  const auto self =
      tables == nullptr ? nullptr : tables->node(node_.member.get()->node().membership().node);
  if (self && self->network_address.address != 0 && self->description.trust_bundle_hash != 0)
    return end(membership::Step::kAwaitLeader);
  if (node_.loop.now() < leader_poll_end_) leader_poll_timer_.after(kLeaderPollInterval);
}

void MembershipSteps::roll_back_join() {
  rollback_ = std::make_unique<JoinRollback>(
      node_.loop, entering_->identity, admitted_, incarnation_, [this](bool is_removed) {
        const auto ended = std::move(rollback_);
        const Error advice =
            unavailable("the cluster still lists this board: run `edgeswarm node rm --force " +
                        admitted_.node.to_string() + "` on a manager");
        end(membership::Step::kRollBackJoin, is_removed ? Status() : advice);
      });
}

Status MembershipSteps::check_force(const api::InitOptions& options) {
  ES_TRY(forced_address_, check_forced_cluster(options, node_.settings, node_.member.tables(),
                                               node_.member.get()->node().membership()));
  return {};
}

void MembershipSteps::force_new_cluster() {
  constexpr auto kStep = membership::Step::kForceNewCluster;
  supervisor_.stop();
  auto loaded = node_.data.open_store();
  if (!loaded.ok()) return end(kStep, loaded.error());
  loaded_ = std::move(*loaded);
  auto batch = node::LocalNode::forced_new_cluster(loaded_, forced_address_, os::wall_now());
  if (!batch.ok()) return end(kStep, batch.error(), membership::Outcome::kRefused);
  if (loaded_.lost) {
    node_.log.warn(
        "log entries are corrupt on this node's disk: the new cluster does not have their changes",
        {{"last_index", loaded_.lost->index}});
  }
  loaded_ = written(std::move(loaded_), *batch);
  node_.data.store().write(std::move(*batch), [this](const Status& status) { end(kStep, status); });
}

void MembershipSteps::unfence() {
  constexpr auto kStep = membership::Step::kUnfence;
  supervisor_.stop();
  // The cluster may have removed the tasks of this board meanwhile.
  node_.containers.runtime()->volumes().keep_anonymous();
  auto loaded = node_.data.open_store();
  if (!loaded.ok()) return end(kStep, loaded.error());
  loaded_ = std::move(*loaded);
  auto batch = node::LocalNode::unfenced(loaded_);
  if (!batch.ok()) return end(kStep, batch.error(), membership::Outcome::kRefused);
  loaded_ = written(std::move(loaded_), *batch);
  node_.data.store().write(std::move(*batch), [this](const Status& status) { end(kStep, status); });
}

}  // namespace es::daemon
