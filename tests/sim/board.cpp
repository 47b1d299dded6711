#include "tests/sim/board.h"

#include <algorithm>
#include <utility>

#include "core/identity/certificate_policy.h"
#include "core/node/restore/restored_cluster.h"
#include "core/wire/codec.h"

namespace es::sim {

namespace {

constexpr Duration kJoinRetryInterval = seconds(2);
constexpr Duration kShutdownPollInterval = milliseconds(100);
constexpr Duration kSimulatedBootTime = seconds(20);
// Must exceed the daemon's own timeout for a request (15 s), so that it only fires if the daemon
// died.
constexpr Duration kCommandTimeout = seconds(20);
constexpr Duration kBusyCommandTimeout = node::kBusyRequestTimeout + seconds(5);
constexpr Duration kSimulatedLeaveGracePeriod = milliseconds(1);
// Nobody waits for the result of a membership request, so all have this ID.
constexpr membership::RequestId kMembershipRequest = 1;

}  // namespace

Board::Board(World& world, size_t index, std::string name, NodeDescription description,
             SocketAddress address, uint64_t seed, Peers peers)
    : world_(world),
      index_(index),
      name_(std::move(name)),
      description_(std::move(description)),
      address_(std::move(address)),
      seeds_(seed),
      peers_(std::move(peers)),
      disk_(world.schedule, world.sync_time, world.max_store_queue),
      signer_(world.schedule, index),
      runtime_(world.schedule, world.script),
      images_(runtime_) {
  description_.boot.id = 1;  // it counts the boots
  world_.board_by_ip[address_.ip] = index_;
}

Board::~Board() {
  *exists_ = false;
  if (fetcher_) fetcher_->stop();
  driver_.reset();
}

void Board::init(const es::Cluster& cluster, NodeAvailability availability) {
  es::Node self;
  self.id = NodeId::draw(seeds_);
  self.spec.role = NodeRole::kManager;
  self.spec.availability = availability;
  self.certificate_role = NodeRole::kManager;
  self.description = description_;
  self.address = address_;
  self.manager = ManagerInfo{1};
  become_only_manager(cluster.id, self.id, world_.wall(),
                      node::LocalNode::first_manager(cluster, self, world_.wall()));
}

WallTime Board::restore(const state::Tables& saved) {
  es::Node self;
  self.id = NodeId::draw(seeds_);
  self.description = description_;
  self.address = address_;
  self.incarnation = seeds_.next();
  const WallTime restored_at = node::restore_time(*saved.cluster(), wall(), seeds_.next());
  become_only_manager(saved.cluster()->id, self.id, restored_at,
                      node::restored_manager_batch(saved, self, {}, restored_at).value());
  return restored_at;
}

void Board::become_only_manager(ClusterId cluster, NodeId self, WallTime issued_at,
                                ports::Batch batch) {
  save_membership_ = [this, cluster, self, issued_at, batch = std::move(batch)] {
    disk_.write_now(batch);
    const identity::CertificateDates dates =
        identity::issue_dates(issued_at, identity::kDefaultValidity);
    signer_.set_identity({cluster, self, NodeRole::kManager, dates.not_before},
                         {dates.not_before, dates.not_after});
  };
  start();
  lifecycle_->handle(membership::InitRequested{kMembershipRequest, false});
}

void Board::report_board(const BoardDescription& board) {
  description_.board = board;
  if (driver_) driver_->describe(description_);
}

void Board::report_upgrade(const UpgradeReport& report) {
  description_.upgrade = report;
  if (driver_) driver_->describe(description_);
}

void Board::join(size_t manager, const std::string& secret, NodeAvailability availability) {
  joining_ = Joining{manager, secret, availability};
  join_refusal_.clear();
  if (!has_join_timer_) send_join_request();
}

void Board::leave() {
  lifecycle_->handle(membership::LeaveRequested{kMembershipRequest, true, false});
}

// The operator repeats a join that has failed, and starts the daemon for it if necessary.
void Board::await_admission() {
  if (!lifecycle_) boot();
  if (!lifecycle_->step()) lifecycle_->handle(membership::JoinRequested{kMembershipRequest});
}

void Board::send_join_request() {
  if (!joining_ || driver_) return;
  has_join_timer_ = true;
  world_.schedule.after(kJoinRetryInterval, [this] {
    has_join_timer_ = false;
    send_join_request();
  });
  if (!powered_) return;
  await_admission();
  wire::JoinRequest request;
  request.secret = joining_->secret;
  request.signing_request = signer_.make_request();
  request.description = description_;
  request.feature_level = feature_level_;
  request.address = address_;
  request.needs_own_name = needs_own_name_;
  request.availability = joining_->availability;
  Board& manager = peers_(joining_->manager);
  std::string bytes = wire::encode(driver::Envelope{node::Message{request}});
  const size_t size_bytes = bytes.size();
  static_cast<void>(world_.network
                        .send(index_, manager.index_, ports::Channel::kControl, size_bytes,
                              [this, &manager, bytes = std::move(bytes)] {
                                if (manager.driver_)
                                  manager.driver_->on_unauthenticated_message(index_, address_,
                                                                              bytes);
                              })
                        .ok());  // the next attempt repeats it
}

void Board::on_join_reply(std::string_view bytes) {
  const auto envelope = wire::decode<driver::Envelope>(bytes);
  ES_ASSERT(envelope.ok());
  const auto* reply =
      std::get_if<wire::JoinReply>(&std::get<node::Message>(envelope->content).body);
  ES_ASSERT(reply != nullptr);
  if (!joining_ || driver_) return;
  if (!reply->ask_another) join_refusal_ = reply->error;
  await_admission();
  membership::StepEnded admission{membership::Step::kRequestAdmission};
  if (!reply->error.empty()) {
    admission.outcome = membership::Outcome::kRefused;
    return lifecycle_->handle(admission);
  }
  joining_.reset();
  save_membership_ = [this, admitted = *reply] {
    disk_.write_now(node::LocalNode::joined(admitted.membership));
    if (!signer_.take(admitted.certificate, admitted.membership.role).ok())
      violation_ = name_ + " got a certificate that it cannot use";
  };
  powered_ = true;
  world_.network.power_on(index_);
  lifecycle_->handle(admission);
}

void Board::start() {
  if (!std::exchange(powered_, true)) description_.boot = {description_.boot.id + 1};
  world_.network.power_on(index_);
  if (!driver_) boot();
}

void Board::boot() {
  lifecycle_ = std::make_unique<membership::Lifecycle>(
      [this](const membership::Action& action) { execute(action); }, kSimulatedLeaveGracePeriod);
  lifecycle_->handle(membership::StartRequested{kMembershipRequest, membership_lost_, false});
}

void Board::execute(const membership::Action& action) {
  if (const auto* record = std::get_if<LogRecord>(&action)) log(*record);
  const auto* run = std::get_if<membership::RunStep>(&action);
  if (run == nullptr) return;
  if (const auto outcome = run_step(*run))
    lifecycle_->handle(membership::StepEnded{run->step, *outcome});
}

// Returns nothing if the step ends later. The containers of a board that has left keep running, so
// that its next membership has to deal with them.
std::optional<membership::Outcome> Board::run_step(const membership::RunStep& run) {
  using enum membership::Step;
  using enum membership::Outcome;
  switch (run.step) {
    case kAdoptContainers:
      return is_member() ? kDone : kNoMembership;
    case kRequestAdmission:
      return std::nullopt;
    case kSaveMembership:
      std::exchange(save_membership_, nullptr)();
      return kDone;
    case kStartMember:
      return start_member() ? kDone : kFailed;
    case kUnfence:
      stop_member();
      disk_.write_now(node::LocalNode::unfenced(disk_.content()).value());
      return kDone;
    case kAnnounceLeave:
      driver_->leave();
      return std::nullopt;
    case kFlush:
      world_.schedule.after(*run.timeout, while_alive([this] {
        lifecycle_->handle(membership::StepEnded{kFlush, kTimedOut});
      }));
      return std::nullopt;
    case kErase:
      if (driver_) stop_member();
      disk_.wipe();
      signer_.erase();
      membership_lost_ = false;
      return kDone;
    default:
      return kDone;
  }
}

bool Board::start_member() {
  const ports::Loaded loaded = disk_.load().value();
  const auto membership = node::LocalNode::membership_on(loaded);
  ES_ASSERT(membership.ok() && membership->has_value());
  ++generation_;
  changed_at_ = world_.schedule.now();
  id_ = (*membership)->node;
  std::vector<size_t>& same = world_.boards_by_node[id_];
  std::erase(same, index_);
  same.push_back(index_);
  gossip_keys_ = (*membership)->gossip_keys;
  node::LocalNodeOptions options;
  options.description = description_;
  options.address = address_;
  options.seed = seeds_.next();
  options.bounds = world_.bounds;
  options.bounds.feature_level = feature_level_;
  watch_devices({});
  ImageFetcher::Host& host = *this;
  fetcher_ = std::make_shared<ImageFetcher>(world_.schedule, world_.registry, stored_images_, host,
                                            ~options.seed);
  auto started = driver::Driver::start(
      {*this, disk_, *this, signer_, images_, runtime_, *this, fetcher_.get(), &lan_, &mirrors_},
      std::move(options), loaded, runtime_.adopt().value());
  if (!started.ok()) {
    violation_ = name_ + " does not start: " + started.error().message;
    touch();
    return false;
  }
  driver_ = std::move(started).value();
  runtime_.set_listener([this](TaskId task, ports::ContainerEvent event) {
    if (driver_) driver_->container_event(task, std::move(event));
  });
  world_.network.listen(index_);
  driver_->begin();
  if (!has_link_) handle(node::LinkChanged{false});
  if (driver_) {
    runtime_.watch_volumes(
        [this](std::vector<VolumeSummary> all) { handle(node::VolumesChanged{std::move(all)}); });
  }
  return true;
}

ScriptedMirrors* Board::mirrors_of(NodeId node) {
  for (const size_t index : boards_of(node)) {
    if (peers_(index).is_up() && world_.network.reaches(index_, index))
      return &peers_(index).mirrors_;
  }
  return nullptr;
}

ScriptedDevices& Board::change_devices() {
  scan_devices(milliseconds(250));
  return devices_;
}

// A path below /nfs is on a file server, and one below /only/NAME exists only on that board.
void Board::scan_paths(std::vector<std::string> paths) {
  HostPaths found;
  for (std::string& path : paths) {
    const bool is_missing = is_within(path, "/only") && !is_within(path, "/only/" + name());
    const HostPathKind kind = is_missing                ? HostPathKind::kMissing
                              : is_within(path, "/nfs") ? HostPathKind::kOther
                                                        : HostPathKind::kDirectory;
    found.push_back({std::move(path), kind});
  }
  handle(node::PathsScanned{std::move(found)});
}

void Board::watch_devices(std::vector<std::string> names) {
  devices_.names = std::move(names);
  scan_devices(milliseconds(1));
}

void Board::scan_devices(Duration delay) {
  world_.schedule.after(delay,
                        while_alive([this] { handle(node::DevicesScanned{devices_.scan()}); }));
}

void Board::force_new_cluster() {
  ES_ASSERT(!is_up());
  const auto batch = node::LocalNode::forced_new_cluster(disk_.content(), {}, world_.wall());
  ES_ASSERT(batch.ok());
  disk_.write_now(*batch);
}

void Board::unfence() {
  lifecycle_->handle(
      membership::UnfenceRequested{kMembershipRequest, node()->fence_reason().has_value()});
}

void Board::set_hostname(std::string hostname) {
  description_.hostname = std::move(hostname);
  if (driver_) driver_->describe(description_);
}

void Board::copy_card(const Board& other) {
  ES_ASSERT(!is_up() && other.signer_.identity().has_value());
  disk_.insert(other.disk_.content());
  signer_.set_identity(*other.signer_.identity(), other.signer_.validity());
}

void Board::kill_daemon() {
  lifecycle_.reset();
  stop_member();
}

void Board::stop_member() {
  ++generation_;
  if (driver_) changed_at_ = world_.schedule.now();
  events_.clear();
  touch();
  dialled_.clear();
  world_.network.daemon_died(index_);
  runtime_.set_listener(nullptr);
  lan_.daemon_died();
  mirrors_.daemon_died();
  signer_.daemon_died();
  disk_.power_off();  // drops the pending writes
  wake_at_ = kNever;
  if (!driver_) return;
  fetcher_->stop();
  // Both are destroyed later, because the caller may be inside one of their callbacks.
  stopped_.push_back({std::exchange(fetcher_, nullptr), std::exchange(driver_, nullptr)});
  world_.schedule.after({}, [this] {
    const StoppedMember oldest = std::move(stopped_.front());  // Its destructor runs callbacks.
    stopped_.erase(stopped_.begin());
  });
}

void Board::power_off() {
  world_.network.power_off(index_);
  powered_ = false;
  kill_daemon();
  runtime_.power_off();
  lan_.assign({});
}

void Board::command(orchestrator::Command command, CommandCallback done) {
  if (!driver_) return done(unavailable("no daemon"));
  const auto waiting = std::make_shared<CommandCallback>(std::move(done));
  const auto complete = [waiting, exists = exists_](Result<orchestrator::CommandResult> outcome) {
    if (*exists && *waiting) std::exchange(*waiting, nullptr)(std::move(outcome));
  };
  world_.schedule.after(disk_.is_busy() ? kBusyCommandTimeout : kCommandTimeout,
                        [complete] { complete(Error{Errc::kTimeout, "no response"}); });
  driver_->submit(std::move(command), complete);
}

void Board::read(std::function<void(Status)> done) {
  if (!driver_) return done(unavailable("no daemon"));
  driver_->barrier([exists = exists_, done = std::move(done)](Status status) {
    if (*exists) done(std::move(status));
  });
}

void Board::handle(node::EventBody body) {
  if (driver_) driver_->handle(std::move(body));
}

void Board::before_event(const node::Event& event) {
  ++world_.steps;
  world_.trace.add(static_cast<uint64_t>(event.now.ns));
  world_.trace.add(index_);
  world_.trace.add(event.body.index());
  touch();
  world_.add_to_trace(name_, [&] { return "<- " + describe(event.body); });
}

void Board::before_effect(const node::Effect& effect) {
  world_.add_to_trace(name_, [&] { return "   -> " + describe(effect); });
}

void Board::log(LogRecord record) {
  world_.add_to_trace(name_, [&] { return "log: " + format_log_record(record); });
  if (world_.log) world_.log(std::move(record));
}

void Board::received_out_of_band(NodeId from, driver::Envelope envelope) {
  if (!driver_) return;
  if (const auto* search = std::get_if<wire::ImageSearch>(&envelope.content))
    fetcher_->receive(from, *search);
  else if (const auto* poll = std::get_if<wire::ImagePoll>(&envelope.content))
    fetcher_->receive(from, *poll);
  else if (const auto* offers = std::get_if<wire::ImageOffers>(&envelope.content))
    fetcher_->receive(from, *offers);
}

void Board::bulk_lost(NodeId peer) {
  if (driver_) fetcher_->peer_lost(peer);
}

Status Board::send_about_image(const distribution::Outgoing& outgoing) {
  const auto envelope =
      std::visit([](const auto& message) { return driver::Envelope{message}; }, outgoing.message);
  if (outgoing.to != id_) return driver_->send_out_of_band(outgoing.to, envelope, outgoing.address);
  world_.schedule.after({}, while_alive([this, envelope] { received_out_of_band(id_, envelope); }));
  return {};
}

ImageFetcher* Board::reach(NodeId id) {
  for (const size_t index : boards_of(id)) {
    Board& peer = peers_(index);
    if (peer.is_up() && peer.id_ == id && world_.network.reaches(index_, index))
      return peer.fetcher_.get();
  }
  return nullptr;
}

void Board::report_violation(std::string text) {
  violation_ = name_ + " " + text;
  touch();
}

void Board::touch() {
  if (std::exchange(touched_, true)) return;
  world_.touched.push_back(index_);
}

void Board::wake_at(Instant at) {
  if (at == wake_at_) return;
  wake_at_ = at;
  if (at == kNever) return;
  world_.schedule.at(at, while_alive([this, at] {
                       if (wake_at_ != at) return;
                       wake_at_ = kNever;
                       driver_->wake();
                     }));
}

std::function<void()> Board::while_alive(std::function<void()> action) {
  return [this, generation = generation_, action = std::move(action)] {
    if (generation == generation_ && driver_) action();
  };
}

void Board::on_connection_lost(size_t peer, ports::Channel channel) {
  const NodeId who = peers_(peer).id_;
  if (driver_ && !who.empty() && connected_with(who, channel).empty())
    driver_->on_peer_lost(who, channel);
}

void Board::on_stalled(size_t peer) {
  const NodeId who = peers_(peer).id_;
  if (driver_ && !who.empty() && who != id_) driver_->on_peer_stalled(who);
}

// Managers on the LAN respond and prove their identity with their certificates.
void Board::discover_managers() {
  for (const auto& [ip, index] : world_.board_by_ip) {
    if (index == index_) continue;
    world_.schedule.after(milliseconds(2), while_alive([this, at = index] {
                            const Board& peer = peers_(at);
                            if (!peer.driver_ || peer.node()->tables() == nullptr ||
                                !world_.network.reaches(index_, at))
                              return;
                            if (peer.signer_.identity()->cluster != signer_.identity()->cluster)
                              return;
                            driver_->on_manager_found(peer.id_, peer.address_);
                          }));
  }
}

std::vector<size_t> Board::boards_of(NodeId node) const {
  const auto known = world_.boards_by_node.find(node);
  std::vector<size_t> boards =
      known == world_.boards_by_node.end() ? std::vector<size_t>() : known->second;
  std::erase(boards, index_);
  return boards;
}

std::vector<size_t> Board::connected_with(NodeId node, ports::Channel channel) const {
  std::vector<size_t> boards = boards_of(node);
  std::erase_if(boards,
                [&](size_t board) { return !world_.network.connected(index_, board, channel); });
  return boards;
}

// Chooses like platform/linux/transport: of several connections with one identity the newest;
// without a connection, the board at the address where the node was dialled last.
std::optional<size_t> Board::recipient(NodeId to, ports::Channel channel) const {
  const auto known = world_.boards_by_node.find(to);
  if (known == world_.boards_by_node.end()) return std::nullopt;
  if (known->second.size() == 1 && known->second.front() != index_) return known->second.front();
  if (const auto connected = connected_with(to, channel); !connected.empty())
    return connected.back();
  const std::vector<size_t> boards = boards_of(to);
  if (boards.empty()) return std::nullopt;
  const auto dialled = dialled_.find(to);
  const auto there = dialled == dialled_.end() ? world_.board_by_ip.end()
                                               : world_.board_by_ip.find(dialled->second.ip);
  const bool is_there = there != world_.board_by_ip.end() &&
                        std::count(boards.begin(), boards.end(), there->second) > 0;
  return is_there ? there->second : boards.back();
}

Status Board::send(NodeId to, const SocketAddress& address, ports::Channel channel,
                   std::string bytes) {
  if (!address.ip.empty()) dialled_[to] = address;
  const auto peer = recipient(to, channel);
  if (!peer) return unavailable("nobody knows the node");
  if (!world_.network.connected(index_, *peer, channel)) {
    const auto known = dialled_.find(to);
    if (known == dialled_.end()) return unavailable("there is no address of the node");
    const auto there = world_.board_by_ip.find(known->second.ip);
    if (there == world_.board_by_ip.end() || there->second != *peer) {
      return world_.network.dial_unreachable(index_, *peer, channel);
    }
  }
  return send_to(*peer, to, channel, std::move(bytes));
}

Status Board::send_to(size_t board, NodeId to, ports::Channel channel, std::string bytes) {
  ES_ASSERT(signer_.identity().has_value());
  const size_t size_bytes = bytes.size();
  return world_.network.send(index_, board, channel, size_bytes,
                             [&peer = peers_(board), from = *signer_.identity(), to,
                              bytes = std::move(bytes)] { peer.deliver(from, to, bytes); });
}

void Board::send_on_all_connections(NodeId to, const SocketAddress& address, std::string bytes) {
  const std::vector<size_t> connected = connected_with(to, ports::Channel::kControl);
  if (connected.empty())
    return static_cast<void>(send(to, address, ports::Channel::kControl, std::move(bytes)).ok());
  for (const size_t board : connected)
    static_cast<void>(send_to(board, to, ports::Channel::kControl, bytes).ok());
}

void Board::deliver(const PeerIdentity& from, NodeId to, std::string_view bytes) {
  if (id_ != to || !driver_) return;
  world_.trace.add(bytes);
  driver_->on_message(from, bytes);
}

void Board::disconnect(NodeId node) {
  for (const size_t board : boards_of(node)) world_.network.close(index_, board);
}

void Board::move(const std::string& ip) {
  if (world_.board_by_ip[address_.ip] == index_) world_.board_by_ip.erase(address_.ip);
  address_.ip = ip;
  changed_at_ = world_.schedule.now();
  world_.board_by_ip[ip] = index_;
  world_.network.daemon_died(index_);
  if (driver_) world_.network.listen(index_);
  lan_.set_interface(ip, has_link_);
}

void Board::set_link(bool has_link) {
  if (std::exchange(has_link_, has_link) == has_link) return;
  link_changed_at_ = world_.schedule.now();
  lan_.set_interface(address_.ip, has_link);
  handle(node::LinkChanged{has_link});
}

void Board::shut_down(bool reboots) {
  changed_at_ = world_.schedule.now();
  handle(node::ShutdownChanged{true});
  await_shutdown(reboots);
}

void Board::await_shutdown(bool reboots) {
  const auto poll = [this, reboots] {
    if (!node()->agent().is_shutting_down()) return;
    changed_at_ = world_.schedule.now();
    if (!node()->is_shut_down() || disk_.waiting() > 0) return await_shutdown(reboots);
    power_off();
    if (!reboots) return;
    world_.schedule.after(kSimulatedBootTime, [this, generation = generation_] {
      if (generation == generation_) start();
    });
  };
  world_.schedule.after(kShutdownPollInterval, while_alive(poll));
}

void Board::reboot_board(uint64_t reboot) {
  const auto carry_out = [this, reboot] {
    if (reboot_conduct_ != RebootConduct::kFails)
      return shut_down(reboot_conduct_ == RebootConduct::kReturns);
    description_.boot = {description_.boot.id, reboot, "it has no systemd"};
    driver_->describe(description_);
  };
  world_.schedule.after({}, while_alive(carry_out));
}

void Board::wipe() {
  for (const auto& [name, volume] : std::map(runtime_.volumes())) runtime_.remove_volume(name);
  mirrors_.wipe();
  ES_ASSERT(!driver_);
  disk_.wipe();
  signer_.erase();
  runtime_.power_off();
  membership_lost_ = false;
}

void Board::reply(uint64_t connection, std::string bytes) {
  Board& joiner = peers_(connection);
  const size_t size_bytes = bytes.size();
  static_cast<void>(world_.network
                        .send(index_, joiner.index_, ports::Channel::kControl, size_bytes,
                              [&joiner, bytes = std::move(bytes)] { joiner.on_join_reply(bytes); })
                        .ok());  // the board repeats its request
}

bool Board::can_decrypt(const std::string& key) const {
  return std::find(gossip_keys_.begin(), gossip_keys_.end(), key) != gossip_keys_.end();
}

void Board::send_datagram(const SocketAddress& to, std::string_view bytes) {
  const auto found = world_.board_by_ip.find(to.ip);
  if (found == world_.board_by_ip.end()) return;
  Board& peer = peers_(found->second);
  const SocketAddress from{address_.ip, to.port};
  world_.network.send_datagram(
      index_, peer.index_,
      [&peer, from, key = gossip_keys_.front(), bytes = std::string(bytes)] {
        if (peer.driver_ && peer.can_decrypt(key)) peer.driver_->on_datagram(from, bytes);
      },
      bytes.size());
}

void Board::send_sync(const SocketAddress& to, std::string_view bytes) {
  const auto found = world_.board_by_ip.find(to.ip);
  if (found == world_.board_by_ip.end()) return;
  Board& peer = peers_(found->second);
  world_.network.send_datagram(index_, peer.index_,
                               [&peer, key = gossip_keys_.front(), bytes = std::string(bytes)] {
                                 if (peer.driver_ && peer.can_decrypt(key))
                                   peer.driver_->on_sync(bytes);
                               });
}

void Board::ended(std::string reason) {
  membership_lost_ = true;
  // Null if the daemon has died inside a callback of its driver
  if (lifecycle_) lifecycle_->handle(membership::MemberEnded{std::move(reason)});
}

}  // namespace es::sim
