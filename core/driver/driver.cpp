#include "core/driver/driver.h"

#include <algorithm>
#include <utility>

#include "core/identity/certificate_policy.h"

namespace es::driver {

Result<std::unique_ptr<Driver>> Driver::start(
    Ports ports, node::LocalNodeOptions options, const ports::Loaded& loaded,
    const std::vector<ports::AdoptedContainer>& containers) {
  Prng seeds(options.seed);
  options.seed = seeds.next();
  options.certificate_role = ports.signer.role();
  auto driver = std::unique_ptr<Driver>(new Driver(ports, seeds.next()));
  ES_TRY(driver->node_, node::LocalNode::start(std::move(options), ports.clock.now(),
                                               ports.clock.wall(), loaded, containers));
  return driver;
}

Driver::~Driver() {
  *alive_ = false;
  if (ports_.mirrors != nullptr) ports_.mirrors->watch(nullptr);
  // A fetch would wait for a leader for ever.
  if (node_ && ports_.distribution != nullptr) {
    for (const auto& [id, local] : node_->agent().tasks()) {
      if (local.container == agent::ContainerPhase::kPreparing) ports_.distribution->cancel(id);
    }
    ports_.distribution->cancel({});  // copies that this node keeps for the cluster
  }
  const Error gone = unavailable("this node left its cluster");
  for (auto& [request, done] : std::exchange(commands_, {})) done(gone);
  for (auto& [request, done] : std::exchange(reads_, {})) done(gone);
}

void Driver::begin() {
  if (ports_.distribution != nullptr) {
    ports_.distribution->set_listener([this, alive = alive_](TaskId task, std::string text) {
      if (*alive) handle(node::TaskPreparing{task, std::move(text)});
    });
  }
  arm_renewal(ports_.clock.wall());
  if (ports_.mirrors != nullptr) ports_.mirrors->watch(this);
  handle(node::Tick{});
}

void Driver::handle(node::EventBody body) {
  if (stepping_) return inbox_.push_back(std::move(body));
  stepping_ = true;
  process_event(std::move(body));
  while (!inbox_.empty()) {
    node::EventBody next = std::move(inbox_.front());
    inbox_.pop_front();
    process_event(std::move(next));
  }
  stepping_ = false;
  update_discovery();
  arm_timer();
}

void Driver::process_event(node::EventBody body) {
  const node::Event event{ports_.clock.now(), ports_.clock.wall(), std::move(body)};
  ports_.host.before_event(event);
  node::Effects effects;
  node_->step(event, effects);
  execute(effects);
  node_wakes_at_ = effects.wake_at;
}

void Driver::arm_timer() {
  Instant next = earlier(node_wakes_at_, renewal_at_);
  for (const auto& [node, at] : to_disconnect_) next = earlier(next, at);
  ports_.clock.wake_at(next);
}

void Driver::wake() {
  const Instant now = ports_.clock.now();
  disconnect_due(now);
  if (now >= renewal_at_) {
    renewal_at_ = kNever;
    if (clock_is_behind_)
      arm_renewal(std::max(ports_.clock.wall(), node_->membership().time_floor));
    else
      handle(node::CertificateRenewalDue{});
  }
  if (now >= node_wakes_at_) handle(node::Tick{});
  arm_timer();
}

void Driver::disconnect_due(Instant now) {
  std::vector<NodeId> due;
  for (const auto& [node, at] : to_disconnect_) {
    if (now >= at) due.push_back(node);
  }
  for (const NodeId node : due) {
    to_disconnect_.erase(node);
    ports_.transport.disconnect(node);
  }
}

// Uses this machine's clock, which may be wrong: one renewal too early or too late does no harm
// (CONTRIBUTING.md#principles). A clock that is behind the certificate is certainly wrong, for
// example in 1970, and is checked again later.
void Driver::arm_renewal(WallTime now) {
  const ports::CertificateValidity validity = ports_.signer.validity();
  const WallTime renew_at =
      identity::draw_renewal({validity.not_before, validity.not_after}, prng_);
  clock_is_behind_ = now < validity.not_before;
  const Duration wait = clock_is_behind_ ? kClockCheckInterval : renew_at - now;
  renewal_at_ = ports_.clock.now() + (wait < kMinRenewalDelay ? kMinRenewalDelay : wait);
}

// Only managers reply to discovery on the LAN.
void Driver::update_discovery() {
  const bool is_manager = node_->tables() != nullptr && !node_->fence_reason();
  if (is_manager == serves_discovery_) return;
  serves_discovery_ = is_manager;
  if (!is_manager) return ports_.transport.serve_discovery(nullptr);
  ports_.transport.serve_discovery([this] {
    // This node first, because only this one is certain to be there.
    std::vector<SocketAddress> addresses{node_->membership().address};
    for (const wire::ManagerAddress& manager : node_->managers()) {
      if (manager.node != node_->membership().node) addresses.push_back(manager.address);
    }
    return addresses;
  });
}

// Empty if this node does not know it. The transport then uses the last known address.
SocketAddress Driver::address_of(NodeId node) const {
  for (const wire::ManagerAddress& manager : node_->managers()) {
    if (manager.node == node) return manager.address;
  }
  if (const auto* tables = node_->tables()) {
    if (const auto known = tables->node(node)) return known->address;
  }
  return {};
}

Status Driver::send_out_of_band(NodeId to, const Envelope& envelope, const SocketAddress& address) {
  // Readings are small, and must not wait behind an image. Besides, the leader then needs no new
  // connection to ask every node. A time must not wait either.
  const bool is_small = std::holds_alternative<wire::ReadingsRequest>(envelope.content) ||
                        std::holds_alternative<wire::ReadingsReply>(envelope.content) ||
                        std::holds_alternative<wire::HistorySync>(envelope.content) ||
                        std::holds_alternative<wire::SetClock>(envelope.content);
  const auto channel = is_small ? ports::Channel::kControl : ports::Channel::kBulk;
  if (const NodeId via = node_->router().relay_to(to); !via.empty())
    return send_through(via, {to, encode(envelope)}, channel);
  return ports_.transport.send(to, address.empty() ? address_of(to) : address, channel,
                               encode(envelope));
}

void Driver::log_malformed(NodeId from, const Error& error) {
  ports_.host.log(
      {LogLevel::kWarn, "transport", "invalid message", {{"node", from}, {"error", error}}});
}

void Driver::on_message(const PeerIdentity& from, std::string_view bytes) {
  receive(from, bytes, {});
}

// The first bytes decide whether the sender may send this message. Only then is the rest read.
void Driver::receive(const PeerIdentity& from, std::string_view bytes, NodeId via) {
  const auto kind = kind_of(bytes);
  if (kind && !node_->authorize(from, *kind, ports_.clock.now())) {
    return handle(node::PeerRefused{from});
  }
  auto envelope = kind ? decode_as(*kind, bytes) : Result<Envelope>(corrupt("it has no kind"));
  if (!envelope.ok()) return log_malformed(from.node, envelope.error());
  if (auto* message = std::get_if<node::Message>(&envelope->content)) {
    return handle(node::PeerMessage{from, {}, std::move(*message), via});
  }
  if (auto* request = std::get_if<wire::RelayRequest>(&envelope->content))
    return relay(from, std::move(*request));
  if (const auto* relayed = std::get_if<wire::Relayed>(&envelope->content))
    return receive_relayed(from, *relayed);
  ports_.host.received_out_of_band(from.node, std::move(*envelope));
}

void Driver::on_unauthenticated_message(uint64_t connection, const SocketAddress& from,
                                        std::string_view bytes) {
  const auto kind = kind_of(bytes);
  const bool allowed = kind && identity::authorize(identity::Sender::kUnauthenticated, *kind,
                                                   identity::Receiver::kWorker);
  auto envelope =
      allowed ? decode_as(*kind, bytes)
              : Result<Envelope>(invalid("a board without a certificate may only ask to join"));
  if (!envelope.ok()) {
    wire::JoinReply refusal;  // the connection ends with this reply
    refusal.error = envelope.error().message;
    return ports_.transport.reply(connection, encode(Envelope{node::Message{refusal}}));
  }
  handle(node::UnauthenticatedMessage{connection, from.ip,
                                      std::move(std::get<node::Message>(envelope->content))});
}

void Driver::on_peer_lost(NodeId peer, ports::Channel channel) {
  if (channel == ports::Channel::kControl) return handle(node::PeerLost{peer});
  ports_.host.bulk_lost(peer);
  for (const NodeId behind : node_->router().nodes_behind(peer)) ports_.host.bulk_lost(behind);
  handle(node::BulkLost{peer});
}

void Driver::on_datagram(const SocketAddress& from, std::string_view bytes) {
  handle(node::GossipDatagram{from, std::string(bytes)});
}

void Driver::on_sync(std::string_view bytes) { handle(node::GossipSync{std::string(bytes)}); }

void Driver::on_manager_found(NodeId node, const SocketAddress& address) {
  handle(node::ManagersFound{{{node, 0, address}}});
}

void Driver::submit(orchestrator::Command command, CommandCallback done) {
  const uint64_t request = ++last_request_;
  commands_.emplace(request, std::move(done));
  handle(node::ClientCommand{request, std::move(command)});
}

void Driver::container_event(TaskId task, ports::ContainerEvent event) {
  // The files of a container that has ended are not needed any more, and its image may be deleted.
  if (!std::holds_alternative<ports::ContainerStarted>(event)) ports_.images.unmount(task);
  handle(node::ContainerChanged{task, std::move(event)});
}

void Driver::barrier(std::function<void(Status)> done) {
  const uint64_t request = ++last_request_;
  reads_.emplace(request, std::move(done));
  handle(node::ClientRead{request});
}

}  // namespace es::driver
