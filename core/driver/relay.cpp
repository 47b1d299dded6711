// Relays messages between the leader and a worker that cannot reach it
// (docs/internals/design/networks.md#connections). node::SessionRouter decides which messages take
// this way.

#include <utility>

#include "core/driver/driver.h"

namespace es::driver {

namespace {

using identity::MessageKind;

// The kind of a payload; nothing if it is unknown, too large, or another relay message.
std::optional<MessageKind> relayable_kind(std::string_view payload) {
  const auto kind = kind_of(payload);
  if (!kind || kind == MessageKind::kRelayRequest || kind == MessageKind::kRelayed)
    return std::nullopt;
  const identity::Rule* rule = identity::rule_of(*kind);
  return rule != nullptr && payload.size() <= rule->max_bytes ? kind : std::nullopt;
}

// A relayed sender has at most a worker's rights, so no vote or command takes this way.
bool may_relay_to_leader(MessageKind kind) {
  return identity::authorize(identity::Sender::kWorker, kind, identity::Receiver::kLeader);
}

}  // namespace

Status Driver::send_through(NodeId relay, wire::RelayRequest request, ports::Channel channel) {
  return ports_.transport.send(relay, address_of(relay), channel,
                               encode(Envelope{std::move(request)}));
}

// What cannot be passed on is lost, as on any network. The session's checks reveal this.
void Driver::relay(const PeerIdentity& from, wire::RelayRequest request) {
  const NodeId to = request.to;
  const auto kind = relayable_kind(request.payload);
  const auto leader = node_->leader();
  const state::Tables* tables = node_->tables();
  if (!kind || !leader || tables == nullptr || to == node_->membership().node) return;
  const bool is_to_leader = to == *leader;
  const bool is_allowed = is_to_leader ? may_relay_to_leader(*kind)
                                       : from.node == *leader && tables->node(to) != nullptr;
  if (!is_allowed) return;
  std::string bytes = encode(Envelope{wire::Relayed{from, std::move(request.payload)}});
  if (request.on_all_connections && !is_to_leader)
    return ports_.transport.send_on_all_connections(to, address_of(to), std::move(bytes));
  // A worker's messages keep their order, and must not delay this follower's replies to heartbeats.
  const bool is_large =
      is_to_leader || kind == MessageKind::kAssignments || *kind >= identity::kFirstOutOfBandKind;
  const auto channel = is_large ? ports::Channel::kBulk : ports::Channel::kControl;
  static_cast<void>(ports_.transport.send(to, address_of(to), channel, std::move(bytes)).ok());
}

// The payload is authorized and decoded as if its sender had a connection to this node.
void Driver::receive_relayed(const PeerIdentity& via, const wire::Relayed& relayed) {
  const auto kind = relayable_kind(relayed.payload);
  if (!kind || relayed.from.node == node_->membership().node ||
      (node_->leads() && !may_relay_to_leader(*kind)))
    return handle(node::PeerRefused{via});
  receive(relayed.from, relayed.payload, via.node);
}

}  // namespace es::driver
