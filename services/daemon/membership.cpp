// Daemon: how a membership begins and ends.

#include <csignal>
#include <utility>

#include "platform/linux/crypto/ca.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/os/wall_clock.h"
#include "services/api/access.h"
#include "services/daemon/daemon.h"
#include "services/daemon/network_address.h"

namespace es::daemon {

namespace {

const Error kAlreadyMember{
    Errc::kUnavailable,
    "This node is already part of a swarm. Use \"docker swarm leave\" to leave this swarm and join "
    "another one."};

// When a node leaves, its sockets stay open this long, to send its last messages. `leave` takes at
// least this long.
constexpr Duration kLeaveGracePeriod = milliseconds(300);

// When a node has left its cluster, its containers get their stop signal, and are killed after this
// time. Docker kills them at once. Users expect them to be gone when `leave` returns, and do not
// want to wait for a grace period of minutes.
constexpr Duration kOrphanGracePeriod = seconds(10);
// How long to wait for killed containers. The kernel may be unable to end one, for example in
// uninterruptible I/O; `leave` then returns anyway.
constexpr Duration kKillTimeout = seconds(5);

// How long `init` waits for the new leader's first commits. After it, `init` succeeds anyway.
constexpr Duration kInitTimeout = seconds(3);
// How often addresses, sensors and the lock are checked. Each check wakes an idle board, and a new
// address goes unnoticed for this long.
constexpr Duration kHostPollInterval = seconds(10);

// `requested`: an address, an interface, or empty.
Result<std::string> data_ip_of(const std::string& requested) {
  if (requested.empty()) return std::string();
  const auto address = advertised_address(requested, {"0.0.0.0", kDefaultDataPort});
  if (address.ok() && parse_ipv4(address->ip) && requested.find(':') == requested.npos)
    return address->ip;
  return invalid(
      "the data path address must be an IPv4 address of this node, or an interface that has one");
}

}  // namespace

Status Daemon::check_stable() const {
  switch (membership_state_) {
    case MembershipState::kStable:
      return {};
    case MembershipState::kEntering:
      return Error{
          Errc::kUnavailable,
          "This node is already creating or joining a cluster; wait until that has finished"};
    case MembershipState::kLeaving:
    case MembershipState::kCleaningUp:
      return Error{Errc::kUnavailable,
                   "This node has left its cluster, and its old tasks are still stopping; try "
                   "again in a few seconds"};
    case MembershipState::kLocked:
      return api::swarm_is_locked();
    case MembershipState::kFailed:
      return Error{
          Errc::kPrecondition,
          "this node can neither resume its cluster nor remove the cluster's data from disk (" +
              membership_error_ + "); restart the daemon before you use init, join or leave"};
  }
  ES_ASSERT(false);
}

Error Daemon::enter_failed_state(Error why) {
  membership_state_ = MembershipState::kFailed;
  membership_error_ = why.message;
  return why;
}

void Daemon::init(const api::InitOptions& options, Done<NodeId> done) {
  if (const Status stable = check_stable(); !stable.ok()) return done(stable.error());
  // On a node without a cluster, ignore force_new_cluster, and create a cluster, as Docker does.
  if (member_ && options.force_new_cluster) return force_new_cluster(options, std::move(done));
  if (member_) return done(kAlreadyMember);
  const auto requested = parse_listen_address(options.listen_address, options_.listen.port);
  if (!requested.ok()) return done(requested.error());
  const auto address = advertised_address(options.advertise_address, listen_address(*requested));
  if (!address.ok()) return done(address.error());

  if (const auto ip = data_ip_of(options.data_path); !ip.ok()) return done(ip.error());

  crypto::OsRandom random;
  const crypto::Ca ca = crypto::Ca::create(os::wall_now());
  Cluster cluster;
  cluster.id = ClusterId::draw(random);
  cluster.spec = options.spec;
  cluster.network_plan = options.network_plan;
  cluster.network_plan.tunnel_secret = random.next();
  if (options.spec.auto_lock) cluster.unlock_key = crypto::random_bytes(kUnlockKeyBytes);
  cluster.join_secrets = {crypto::random_bytes(identity::kSecretBytes),
                          crypto::random_bytes(identity::kSecretBytes)};
  cluster.root_ca = {ca.certificate().der(), std::string(ca.key().to_pem().view())};
  cluster.gossip_keys = {crypto::random_bytes(node::kGossipKeyBytes)};
  cluster.gossip_key_since = os::wall_now();
  cluster.next_raft_id = 2;
  es::Node self;
  self.id = NodeId::draw(random);
  self.spec.role = NodeRole::kManager;
  self.spec.availability = options.availability;
  self.certificate_role = NodeRole::kManager;
  self.description = description_;
  self.address = *address;
  self.manager = ManagerInfo{1};
  self.incarnation = random.next();

  auto key = crypto::PrivateKey::generate();
  const auto dates = identity::issue_dates(os::wall_now(), cluster.spec.node_certificate_validity);
  auto certificate = ca.sign(key.make_csr(), {cluster.id, self.id, NodeRole::kManager},
                             {dates.not_before, dates.not_after});
  if (!certificate.ok()) return done(certificate.error());
  std::vector<crypto::Certificate> ca_certificates;
  ca_certificates.push_back(ca.certificate());
  auto identity = crypto::NodeIdentity::make(std::move(*certificate), std::move(key),
                                             std::move(ca_certificates));
  if (!identity.ok()) return done(identity.error());
  enter(std::move(*identity),
        node::LocalNode::first_manager(cluster, self, os::wall_now(), options.advertise_address,
                                       *requested, options.data_path),
        cluster.unlock_key, [this, done = std::move(done), id = self.id](const Status& status) {
          if (status.ok())
            finish_init(id, loop_.now() + kInitTimeout, done);
          else
            done(status.error());
        });
}

// Waits until the new leader has completed its own node object. Scripts update this node next, and
// would be told that their version is out of date.
void Daemon::finish_init(NodeId id, Instant deadline, const Done<NodeId>& done) {
  const auto self = tables() == nullptr ? nullptr : tables()->node(id);
  const bool is_complete =
      self && self->network_address.address != 0 && self->description.trust_bundle_hash != 0;
  if (is_complete || loop_.now() >= deadline) return done(id);
  init_timer_ =
      std::make_unique<loop::Timer>(loop_, [=, this] { finish_init(id, deadline, done); });
  init_timer_->after(milliseconds(5));
}

void Daemon::join(const api::JoinOptions& options, Done<void> done) {
  if (const Status stable = check_stable(); !stable.ok()) return done(stable.error());
  if (member_) return done(kAlreadyMember);
  auto token = identity::JoinToken::parse(options.token);
  if (!token.ok()) return done(token.error());
  std::vector<SocketAddress> managers;
  for (const std::string& text : options.remote_addresses) {
    auto address = SocketAddress::parse(text, options_.listen.port);
    if (!address.ok()) return done(address.error());
    managers.push_back(std::move(*address));
  }
  const auto requested = parse_listen_address(options.listen_address, options_.listen.port);
  if (!requested.ok()) return done(requested.error());
  const SocketAddress listen = listen_address(*requested);
  if (const auto ip = data_ip_of(options.data_path); !ip.ok()) return done(ip.error());
  // Check this before joining: otherwise the cluster would get a node that can never start.
  if (const Status possible = check_listen(listen, options_.gossip_port); !possible.ok())
    return done(possible);

  wire::JoinRequest request;
  request.description = description_;
  request.feature_level = kFeatureLevel;
  request.availability = options.availability;
  request.incarnation = crypto::OsRandom().next();
  // By default, the manager uses the address from which this board connects, which is more reliable
  // than the board's own choice.
  request.address.port = listen.port;
  if (!options.advertise_address.empty() || !is_wildcard(listen)) {
    auto address = advertised_address(options.advertise_address, listen);
    if (!address.ok()) return done(address.error());
    request.address = std::move(*address);
  }
  membership_state_ = MembershipState::kEntering;
  const uint64_t incarnation = request.incarnation;
  joiner_ = std::make_unique<Joiner>(
      loop_, std::move(*token), std::move(managers), std::move(request),
      [this, incarnation, advertise = options.advertise_address, requested = *requested,
       data_path = options.data_path, done = std::move(done)](Result<JoinResult> joined) {
        joiner_.reset();
        membership_state_ = MembershipState::kStable;
        if (!joined.ok()) return done(joined.error());
        joined->membership.advertise = advertise;
        joined->membership.listen = requested;
        joined->membership.data_path = data_path;
        enter_joined(std::move(*joined), incarnation, done);
      });
}

// The cluster already contains this node. If the node cannot start, tells the managers first, and
// then the operator.
void Daemon::enter_joined(JoinResult joined, uint64_t incarnation, Done<void> done) {
  const auto kept =
      std::make_shared<JoinResult>(JoinResult{joined.membership, joined.identity.copy()});
  enter(std::move(joined.identity), node::LocalNode::joined(joined.membership, incarnation),
        joined.unlock_key,
        [this, kept, incarnation, done = std::move(done)](const Status& entered) {
          if (entered.ok()) return done({});
          // Prevents another init or join in the meantime
          if (membership_state_ == MembershipState::kStable)
            membership_state_ = MembershipState::kEntering;
          join_rollback_ = std::make_unique<JoinRollback>(
              loop_, kept->identity, kept->membership, incarnation,
              [this, kept, done, why = entered.error()](bool is_removed) mutable {
                if (membership_state_ == MembershipState::kEntering)
                  membership_state_ = MembershipState::kStable;
                const std::string node = kept->membership.node.to_string();
                if (!is_removed)
                  why.message +=
                      "; the cluster still lists this board: run `edgeswarm node rm --force " +
                      node + "` on a manager";
                const auto ended = std::move(join_rollback_);
                done(why);
              });
        });
}

// Saves the identity first: a membership without an identity cannot start, while an identity
// without a membership is overwritten by the next one.
void Daemon::enter(crypto::NodeIdentity identity, ports::Batch first_batch,
                   std::string_view unlock_key, std::function<void(Status)> done) {
  Status saved = unlock_key.empty() ? Status() : start_locked(unlock_key);
  if (saved.ok()) saved = vault_.save_identity(identity);
  if (!saved.ok()) {
    if (!unlock_key.empty()) end_membership({});  // makes a store without a lock again
    return done(saved);
  }
  membership_state_ = MembershipState::kEntering;
  auto shared = std::make_shared<crypto::NodeIdentity>(std::move(identity));
  // A node starts from the data on its disk, which will be the data in `first_batch`.
  ports::Loaded loaded;
  if (first_batch.snapshot) loaded.snapshot = first_batch.snapshot;
  if (first_batch.hard_state) loaded.hard_state = *first_batch.hard_state;
  for (const auto& [name, value] : first_batch.records) {
    if (value) loaded.records[name] = *value;
  }
  store_->write(std::move(first_batch),
                [this, shared, loaded = std::move(loaded), done = std::move(done)](Status status) {
                  if (status.ok() && os::exists(options_.leave_marker_path()))
                    status = os::remove_file(options_.leave_marker_path());  // of start_locked()
                  if (status.ok()) status = begin_membership(std::move(*shared), loaded, {});
                  if (status.ok()) {
                    membership_state_ = MembershipState::kStable;
                    membership_error_.clear();
                  } else {
                    end_membership({});  // `done` gets the error
                  }
                  done(std::move(status));
                });
}

Status Daemon::begin_membership(crypto::NodeIdentity identity, const ports::Loaded& loaded,
                                const std::vector<ports::AdoptedContainer>& containers) {
  ES_TRY(const auto membership, node::LocalNode::membership_on(loaded));
  listen_ = listen_address(membership->listen);
  MemberOptions member_options;
  member_options.listen = listen_;
  member_options.node.gossip_port = options_.gossip_port;
  member_options.node.description = description_;
  member_options.node.description.data_ip = data_ip_of(membership->data_path).value_or("");
  member_options.node.address =
      current_address(membership->address, membership->advertise, listen_);
  if (member_options.node.address != membership->address) {
    log("the address of this node changed from " + membership->address.to_string() + " to " +
        member_options.node.address.to_string());
  }
  MemberPorts member_ports{loop_,
                           *store_,
                           *images_,
                           *runtime_,
                           *image_distribution_,
                           vault_,
                           [this](TaskId task) { return runtime_->log_directory(task); },
                           [this](crypto::Secret key) { return use_tunnel_key(std::move(key)); },
                           poster(),
                           log_,
                           [this](const api::Notification& notification) {
                             reconcile_lock();
                             watchers_.notify(notification);
                           },
                           [this](std::string reason) { membership_ended(std::move(reason)); }};
  ES_TRY(member_, Member::start(std::move(member_ports), std::move(member_options),
                                std::move(identity), loaded, containers));
  log("this is node " + membership->node.to_string() + " of cluster " +
      membership->cluster.to_string());
  enrollment_status_.clear();
  start_host_polling();
  reconcile_lock();
  return {};
}

// Called when the node has left. Its last messages are sent before its sockets close.
void Daemon::membership_ended(std::string reason) {
  log("this node is no longer in a cluster: " + reason);
  membership_state_ = MembershipState::kLeaving;
  membership_error_ = leave_done_ ? std::string() : std::move(reason);
  leave_timer_ =
      std::make_unique<loop::Timer>(loop_, [this] { end_membership(membership_error_); });
  leave_timer_->after(kLeaveGracePeriod);
}

// A node may get its address after its start, or a new one later. Checking the interfaces every few
// seconds costs less than notifications.
void Daemon::start_host_polling() {
  host_poll_timer_ = std::make_unique<loop::Timer>(loop_, [this] {
    if (!member_) return;
    const wire::Membership& membership = member_->node().membership();
    const SocketAddress current =
        current_address(membership.address, membership.advertise, listen_);
    if (current != membership.address) member_->driver().handle(node::AddressChanged{current});
    member_->report_network(runtime_->network().refused_ports(), connected_ranges(),
                            own_addresses(), data_ip_of(membership.data_path).value_or(""));
    read_board();
    member_->report_board(description_.board);
    reconcile_lock();
    os::release_free_memory();  // here, because a timer of its own would wake the board again
    host_poll_timer_->after(kHostPollInterval);
  });
  host_poll_timer_->after(kHostPollInterval);
}

void Daemon::leave(bool force, Done<void> done) {
  if (leave_done_) return done(Error{Errc::kConflict, "this node is already leaving its cluster"});
  if (is_locked() && force) {
    leave_done_ = std::move(done);
    return end_membership({});
  }
  // The node has just been removed
  if (membership_state_ == MembershipState::kLeaving ||
      membership_state_ == MembershipState::kCleaningUp) {
    membership_error_.clear();
    leave_done_ = std::move(done);
    return;
  }
  if (const Status stable = check_stable(); !stable.ok()) return done(stable.error());
  if (!member_ && !membership_error_.empty()) {  // it was removed: `leave` clears the error
    membership_error_.clear();
    return done({});
  }
  if (!member_) return done(Error{Errc::kUnavailable, "This node is not part of a swarm"});
  if (member_->node().tables() != nullptr && !force) {
    return done(
        Error{Errc::kUnavailable,
              "You are attempting to leave the swarm on a node that is participating as a manager. "
              "Without it, the cluster may lose its quorum: demote it first "
              "(`edgeswarm node demote`), or use --force."});
  }
  leave_done_ = std::move(done);
  member_->driver().leave();
}

// Removes the membership's data from the disk: log, tasks, keys. If the daemon ends before this is
// complete, the mark stays, and the next daemon continues. Without the mark, an identity without
// its store, or a store without its identity, would look like damage.
void Daemon::end_membership(const std::string& reason) {
  membership_error_ = reason;
  member_.reset();
  watchers_.notify(api::NodeStatusChanged{});
  Status ended = close_and_erase();
  if (ended.ok()) ended = open_store();
  if (ended.ok()) {
    const auto loaded = store_->load();
    ended = loaded.ok() ? resume(*loaded) : Status(loaded.error());
  }
  if (ended.ok()) return;  // finish_leave() completes `leave`
  log("cannot remove the cluster's data from this node: " + ended.error().message);
  enter_failed_state(ended.error());
  if (leave_done_) std::exchange(leave_done_, nullptr)(std::move(ended));
}

Status Daemon::close_and_erase() {
  store_.reset();
  // If the disk is full, continue without the mark: removing the data frees space.
  if (const Status marked = os::write_file_atomically(options_.leave_marker_path(), {}, 0600);
      !marked.ok())
    log(marked.error().message);
  return erase_membership();
}

// Ends the containers of a cluster that this node has left. Most of them have already got their
// stop signal, but the member that sent it no longer exists.
void Daemon::end_containers(const std::vector<ports::AdoptedContainer>& containers) {
  membership_state_ = MembershipState::kCleaningUp;
  for (const ports::AdoptedContainer& one : containers) {
    if (!std::holds_alternative<ports::ContainerStarted>(one.last)) {
      remove_container(one.task);
    } else {
      orphans_.insert(one.task);
      runtime_->stop(one.task);
    }
  }
  if (orphans_.empty()) return finish_leave();
  // Leaving is complete when the last container has ended, or after these timers: the kernel may be
  // unable to end a container.
  leave_timer_ = std::make_unique<loop::Timer>(loop_, [this] {
    kill_orphans();
    leave_timer_ = std::make_unique<loop::Timer>(loop_, [this] { finish_leave(); });
    leave_timer_->after(kKillTimeout);
  });
  leave_timer_->after(kOrphanGracePeriod);
}

// Removes a container that has ended.
void Daemon::remove_container(TaskId task) {
  orphans_.erase(task);
  runtime_->remove(task);
  images_->unmount(task);
  watchers_.notify(
      api::ContainerNotification{api::ContainerAction::kRemoved, task, nullptr, 128 + SIGKILL});
}

// The runtime kills containers that are removed. When they have ended, remove_container() removes
// the rest.
void Daemon::kill_orphans() {
  for (const TaskId task : orphans_) runtime_->remove(task);
}

void Daemon::finish_leave() {
  leave_timer_.reset();
  if (!leave_done_) {
    membership_state_ = MembershipState::kStable;
    return;
  }
  // After `leave`, the user may remove an image, so wait until all are unmounted.
  images_->after_unmounts([this] {
    membership_state_ = MembershipState::kStable;
    if (leave_done_) std::exchange(leave_done_, nullptr)({});
  });
}

// Removes the mark last. Its removal, and that of the store's directory next to it, become durable
// together.
Status Daemon::erase_membership() {
  ES_CHECK(vault_.erase());
  ES_CHECK(os::remove_tree(options_.store_dir()));
  return os::remove_file(options_.leave_marker_path());
}

}  // namespace es::daemon
