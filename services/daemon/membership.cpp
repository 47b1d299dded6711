// Daemon: how a membership begins and ends.

#include <csignal>
#include <utility>

#include "platform/linux/crypto/authority.h"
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

// When a node leaves, its sockets stay open this long, to send its last messages.
constexpr Duration kFarewellTime = milliseconds(300);

// When a node has left its cluster, its containers get their stop signal, and are killed after this
// time. Docker kills them at once. Users expect them to be gone when `leave` returns, and do not
// want to wait for a grace period of minutes.
constexpr Duration kLastGrace = seconds(10);
constexpr Duration kKillPatience = seconds(5);

constexpr Duration kInitPatience = seconds(3);
constexpr Duration kAddressWatch = seconds(10);

// `wish`: an address, an interface, or empty.
Result<std::string> data_ip_of(const std::string& wish) {
  if (wish.empty()) return std::string();
  const auto address = advertised_address(wish, {"0.0.0.0", kDefaultDataPort});
  if (address.ok() && parse_ipv4(address->ip) && wish.find(':') == wish.npos) return address->ip;
  return invalid(
      "the data path address must be an IPv4 address of this node, or an interface that has one");
}

}  // namespace

Status Daemon::check_settled() const {
  switch (passage_) {
    case Passage::kSettled:
      return {};
    case Passage::kBegins:
      return Error{
          Errc::kUnavailable,
          "This node is already creating or joining a cluster; wait until that has finished"};
    case Passage::kLeaves:
    case Passage::kClears:
      return Error{Errc::kUnavailable,
                   "This node has left its cluster, and its old tasks are still stopping; try "
                   "again in a few seconds"};
    case Passage::kLocked:
      return api::swarm_is_locked();
    case Passage::kStranded:
      return Error{
          Errc::kPrecondition,
          "this node can neither resume its cluster nor remove the cluster's data from disk (" +
              trouble_ + "); restart the daemon before you use init, join or leave"};
  }
  ES_ASSERT(false);
}

Error Daemon::strand(Error why) {
  passage_ = Passage::kStranded;
  trouble_ = why.message;
  return why;
}

void Daemon::init(const api::InitOptions& options, api::Done<NodeId> done) {
  if (const Status settled = check_settled(); !settled.ok()) return done(settled.error());
  // On a node without a cluster, ignore force_new_cluster, and create a cluster, as Docker does.
  if (member_ && options.force_new_cluster) return force_new_cluster(options, std::move(done));
  if (member_) return done(kAlreadyMember);
  const auto wish = listen_wish(options.listen_address, options_.listen.port);
  if (!wish.ok()) return done(wish.error());
  const auto address = advertised_address(options.advertise_address, listen_address(*wish));
  if (!address.ok()) return done(address.error());

  if (const auto ip = data_ip_of(options.data_path); !ip.ok()) return done(ip.error());

  crypto::OsRandom random;
  const crypto::Authority authority = crypto::Authority::create(os::wall_now());
  Cluster cluster;
  cluster.id = ClusterId::draw(random);
  cluster.spec = options.spec;
  cluster.network_plan = options.network_plan;
  cluster.network_plan.tunnel_secret = random.next();
  if (options.spec.auto_lock) cluster.unlock_key = crypto::random_bytes(kUnlockKeyBytes);
  cluster.join_secrets = {crypto::random_bytes(identity::kSecretBytes),
                          crypto::random_bytes(identity::kSecretBytes)};
  cluster.root_ca = {authority.certificate().der(), std::string(authority.key().to_pem().view())};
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
  auto certificate = authority.sign(key.make_request(), {cluster.id, self.id, NodeRole::kManager},
                                    {dates.not_before, dates.not_after});
  if (!certificate.ok()) return done(certificate.error());
  std::vector<crypto::Certificate> authorities;
  authorities.push_back(authority.certificate());
  auto identity =
      crypto::NodeIdentity::make(std::move(*certificate), std::move(key), std::move(authorities));
  if (!identity.ok()) return done(identity.error());
  enter(std::move(*identity),
        node::LocalNode::first_manager(cluster, self, os::wall_now(), options.advertise_address,
                                      *wish, options.data_path),
        cluster.unlock_key, [this, done = std::move(done), id = self.id](const Status& status) {
          if (status.ok())
            finish_init(id, loop_.now() + kInitPatience, done);
          else
            done(status.error());
        });
}

// Waits until the new leader has written what it adds to its own node. Scripts update this node next,
// and would be told that their version is out of date.
void Daemon::finish_init(NodeId id, Instant deadline, const api::Done<NodeId>& done) {
  const auto self = tables() == nullptr ? nullptr : tables()->node(id);
  const bool is_complete =
      self && self->network_address.address != 0 && self->description.trust_mark != 0;
  if (is_complete || loop_.now() >= deadline) return done(id);
  init_pause_ =
      std::make_unique<loop::Timer>(loop_, [=, this] { finish_init(id, deadline, done); });
  init_pause_->after(milliseconds(5));
}

void Daemon::join(const api::JoinOptions& options, api::Done<void> done) {
  if (const Status settled = check_settled(); !settled.ok()) return done(settled.error());
  if (member_) return done(kAlreadyMember);
  auto token = identity::JoinToken::parse(options.token);
  if (!token.ok()) return done(token.error());
  std::vector<SocketAddress> managers;
  for (const std::string& text : options.remote_addresses) {
    auto address = SocketAddress::parse(text, options_.listen.port);
    if (!address.ok()) return done(address.error());
    managers.push_back(std::move(*address));
  }
  const auto wish = listen_wish(options.listen_address, options_.listen.port);
  if (!wish.ok()) return done(wish.error());
  const SocketAddress listen = listen_address(*wish);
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
  passage_ = Passage::kBegins;
  const uint64_t incarnation = request.incarnation;
  joiner_ = std::make_unique<Joiner>(
      loop_, std::move(*token), std::move(managers), std::move(request),
      [this, incarnation, advertise = options.advertise_address, wish = *wish,
       data_path = options.data_path, done = std::move(done)](Result<Joined> joined) {
        joiner_.reset();
        passage_ = Passage::kSettled;
        if (!joined.ok()) return done(joined.error());
        joined->membership.advertise = advertise;
        joined->membership.listen = wish;
        joined->membership.data_path = data_path;
        enter_joined(std::move(*joined), incarnation, done);
      });
}

// The cluster already contains this node. If the node cannot start, tells the managers first, and
// then the operator.
void Daemon::enter_joined(Joined joined, uint64_t incarnation, api::Done<void> done) {
  const auto kept = std::make_shared<Joined>(Joined{joined.membership, joined.identity.copy()});
  enter(std::move(joined.identity), node::LocalNode::joined(joined.membership, incarnation),
        joined.unlock_key,
        [this, kept, incarnation, done = std::move(done)](const Status& entered) {
          if (entered.ok()) return done({});
          // Prevents another init or join in the meantime
          if (passage_ == Passage::kSettled) passage_ = Passage::kBegins;
          farewell_ = std::make_unique<Farewell>(
              loop_, kept->identity, kept->membership, incarnation,
              [this, kept, done, why = entered.error()](bool is_removed) mutable {
                if (passage_ == Passage::kBegins) passage_ = Passage::kSettled;
                const std::string node = kept->membership.node.to_string();
                if (!is_removed)
                  why.message +=
                      "; the cluster still lists this board: run `edgeswarm node rm --force " +
                      node + "` on a manager";
                const auto ended = std::move(farewell_);
                done(why);
              });
        });
}

// Saves the identity first: a membership without an identity cannot start, while an identity
// without a membership is overwritten by the next one.
void Daemon::enter(crypto::NodeIdentity identity, ports::Batch first_facts,
                   std::string_view unlock_key, std::function<void(Status)> done) {
  Status saved = unlock_key.empty() ? Status() : start_locked(unlock_key);
  if (saved.ok()) saved = vault_.save_identity(identity);
  if (!saved.ok()) {
    if (!unlock_key.empty()) end_membership({});  // makes a store without a lock again
    return done(saved);
  }
  passage_ = Passage::kBegins;
  auto shared = std::make_shared<crypto::NodeIdentity>(std::move(identity));
  // A node starts from the data on its disk, which will be the data in `first_facts`.
  ports::Loaded loaded;
  if (first_facts.snapshot) loaded.snapshot = first_facts.snapshot;
  if (first_facts.hard_state) loaded.hard_state = *first_facts.hard_state;
  for (const auto& [name, value] : first_facts.facts) {
    if (value) loaded.facts[name] = *value;
  }
  store_->write(std::move(first_facts),
                [this, shared, loaded = std::move(loaded), done = std::move(done)](Status status) {
                  if (status.ok() && os::exists(options_.left_mark()))
                    status = os::remove_file(options_.left_mark());  // of start_locked()
                  if (status.ok()) status = begin_membership(std::move(*shared), loaded, {});
                  if (status.ok()) {
                    passage_ = Passage::kSettled;
                    trouble_.clear();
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
      present_address(membership->address, membership->advertise, listen_);
  if (member_options.node.address != membership->address) {
    log("the address of this node changed from " + membership->address.to_string() + " to " +
        member_options.node.address.to_string());
  }
  MemberPorts member_ports{loop_,
                           *store_,
                           *images_,
                           *runtime_,
                           *supply_,
                           vault_,
                           [this](TaskId task) { return runtime_->log_directory(task); },
                           [this](crypto::Secret key) { return use_tunnel_key(std::move(key)); },
                           poster(),
                           [this](const std::string& line) { log(line); },
                           [this](const api::News& news) {
                             follow_lock();
                             watchers_.tell(news);
                           },
                           [this](std::string reason) { membership_ended(std::move(reason)); }};
  ES_TRY(member_, Member::start(std::move(member_ports), std::move(member_options),
                                std::move(identity), loaded, containers));
  log("this is node " + membership->node.to_string() + " of cluster " +
      membership->cluster.to_string());
  waiting_.clear();
  watch_network();
  follow_lock();
  return {};
}

// Called when the node has left. Its last messages are sent before its sockets close.
void Daemon::membership_ended(std::string reason) {
  log("this node is no longer in a cluster: " + reason);
  passage_ = Passage::kLeaves;
  trouble_ = leave_done_ ? std::string() : std::move(reason);
  ending_ = std::make_unique<loop::Timer>(loop_, [this] { end_membership(trouble_); });
  ending_->after(kFarewellTime);
}

// A node may get its address after its start, or a new one later. Checking the interfaces every few
// seconds costs less than notifications.
void Daemon::watch_network() {
  address_watch_ = std::make_unique<loop::Timer>(loop_, [this] {
    if (!member_) return;
    const wire::Membership& membership = member_->node().membership();
    const SocketAddress present =
        present_address(membership.address, membership.advertise, listen_);
    if (present != membership.address) member_->driver().handle(node::AddressChanged{present});
    member_->report_network(runtime_->network().refused_ports(), connected_ranges(),
                            own_addresses(), data_ip_of(membership.data_path).value_or(""));
    read_board();
    member_->report_board(description_.board);
    follow_lock();
    os::release_free_memory();  // here, because a timer of its own would wake the board again
    address_watch_->after(kAddressWatch);
  });
  address_watch_->after(kAddressWatch);
}

void Daemon::leave(bool force, api::Done<void> done) {
  if (leave_done_) return done(Error{Errc::kConflict, "this node is already leaving its cluster"});
  if (is_locked() && force) {
    leave_done_ = std::move(done);
    return end_membership({});
  }
  // The node has just been removed
  if (passage_ == Passage::kLeaves || passage_ == Passage::kClears) {
    trouble_.clear();
    leave_done_ = std::move(done);
    return;
  }
  if (const Status settled = check_settled(); !settled.ok()) return done(settled.error());
  if (!member_ && !trouble_.empty()) {  // it was removed: `leave` clears the error
    trouble_.clear();
    return done({});
  }
  if (!member_) return done(Error{Errc::kUnavailable, "This node is not part of a swarm"});
  if (member_->node().tables() != nullptr && !force) {
    return done(
        Error{Errc::kUnavailable,
              "You are attempting to leave the swarm on a node that is participating as a manager. "
              "Without it, the cluster may lose its quorum: demote it first (`edgeswarm node "
              "demote`), or "
              "use --force."});
  }
  leave_done_ = std::move(done);
  member_->driver().leave();
}

// Removes the membership's data from the disk: log, tasks, keys. If the daemon ends before this is
// complete, the mark stays, and the next daemon continues. Without the mark, an identity without
// its store, or a store without its identity, would look like damage.
void Daemon::end_membership(const std::string& reason) {
  trouble_ = reason;
  member_.reset();
  watchers_.tell(api::BeliefsChanged{});
  Status ended = close_and_erase();
  if (ended.ok()) ended = open_store();
  if (ended.ok()) {
    const auto loaded = store_->load();
    ended = loaded.ok() ? resume(*loaded) : Status(loaded.error());
  }
  if (ended.ok()) return;  // `leave` is answered by settle_outside()
  log("cannot remove the cluster's data from this node: " + ended.error().message);
  strand(ended.error());
  if (leave_done_) std::exchange(leave_done_, nullptr)(std::move(ended));
}

Status Daemon::close_and_erase() {
  store_.reset();
  // If the disk is full, continue without the mark: removing the data frees space.
  if (const Status marked = os::write_file_atomically(options_.left_mark(), {}, 0600); !marked.ok())
    log(marked.error().message);
  return erase_membership();
}

// Ends the containers of a cluster that this node has left. Most of them have already got their
// stop signal, but the member that sent it no longer exists.
void Daemon::end_containers(const std::vector<ports::AdoptedContainer>& containers) {
  passage_ = Passage::kClears;
  for (const ports::AdoptedContainer& one : containers) {
    if (!std::holds_alternative<ports::ContainerStarted>(one.last)) {
      clear_away(one.task);
    } else {
      orphans_.insert(one.task);
      runtime_->stop(one.task);
    }
  }
  if (orphans_.empty()) return settle_outside();
  // The node is settled when the last container has ended, or after these timers: the kernel may be
  // unable to end a container.
  ending_ = std::make_unique<loop::Timer>(loop_, [this] {
    kill_orphans();
    ending_ = std::make_unique<loop::Timer>(loop_, [this] { settle_outside(); });
    ending_->after(kKillPatience);
  });
  ending_->after(kLastGrace);
}

// Removes a container that has ended.
void Daemon::clear_away(TaskId task) {
  orphans_.erase(task);
  runtime_->remove(task);
  images_->unmount(task);
  watchers_.tell(api::ContainerNews{api::ContainerStep::kRemoved, task, nullptr, 128 + SIGKILL});
}

// The runtime kills containers that are removed. When they have ended, clear_away() removes the
// rest.
void Daemon::kill_orphans() {
  for (const TaskId task : orphans_) runtime_->remove(task);
}

void Daemon::settle_outside() {
  ending_.reset();
  if (!leave_done_) {
    passage_ = Passage::kSettled;
    return;
  }
  // After `leave`, the user may remove an image, so wait until all are unmounted.
  images_->after_unmounts([this] {
    passage_ = Passage::kSettled;
    if (leave_done_) std::exchange(leave_done_, nullptr)({});
  });
}

// Removes the mark last. Its removal, and that of the store's directory next to it, become durable
// together.
Status Daemon::erase_membership() {
  ES_CHECK(vault_.erase());
  ES_CHECK(os::remove_tree(options_.store_dir()));
  return os::remove_file(options_.left_mark());
}

}  // namespace es::daemon
