#include "services/daemon/member/peer_transport.h"

#include <utility>

#include "services/daemon/membership/network_address.h"

namespace es::daemon {

PeerTransport::PeerTransport(loop::Loop& loop, Logger log, OnDirect on_direct)
    : loop_(loop),
      log_(std::move(log)),
      links_(loop, {}, link_callbacks(std::move(on_direct)), log_) {}

transport::PeerLinks::Callbacks PeerTransport::link_callbacks(OnDirect on_direct) {
  transport::PeerLinks::Callbacks callbacks;
  callbacks.on_direct = std::move(on_direct);
  callbacks.on_message = [this](const PeerIdentity& from, transport::Channel,
                                std::string_view payload) { listener_->on_message(from, payload); };
  callbacks.on_down = [this](NodeId node, transport::Channel channel,
                             const transport::Closed& closed) {
    // A log stream ends with its connection, no matter which side closed it.
    if (channel == ports::Channel::kControl && closed.kind == transport::CloseKind::kByUs) return;
    listener_->on_peer_lost(node, channel);
  };
  callbacks.on_stalled = [this](NodeId node) { listener_->on_peer_stalled(node); };
  callbacks.on_member_found = [this](const PeerIdentity& peer, const SocketAddress& address) {
    if (peer.role != NodeRole::kManager) return;
    listener_->on_manager_found(peer.node, address);
  };
  callbacks.on_unauthenticated = [this](transport::ConnectionId connection,
                                        const SocketAddress& from, std::string_view payload) {
    listener_->on_unauthenticated_message(connection, from, payload);
  };
  return callbacks;
}

Status PeerTransport::open(Listener& listener, const crypto::NodeIdentity& identity,
                           const SocketAddress& listen, uint16_t gossip_port,
                           const std::vector<std::string>& gossip_keys) {
  listener_ = &listener;
  listen_ = listen;
  ES_CHECK(set_identity(identity));
  ES_CHECK(links_.listen(listen));
  const SocketAddress gossip_address{listen.ip, gossip_port};
  ES_TRY(auto keys, crypto::KeyRing::make(gossip_keys));
  gossip_ = std::make_unique<transport::GossipSocket>(
      loop_, std::move(keys), [this](const SocketAddress& from, std::string_view payload) {
        listener_->on_datagram(from, payload);
      });
  ES_CHECK(gossip_->open(gossip_address));
  ES_TRY(auto exchange_keys, crypto::KeyRing::make(gossip_keys));
  exchange_ = std::make_unique<transport::GossipExchange>(
      loop_, transport::GossipExchange::Limits{}, std::move(exchange_keys),
      [this](const SocketAddress&, std::string_view message) {
        listener_->on_sync(message);
        return std::string();  // if gossip replies, it uses another exchange
      });
  ES_CHECK(exchange_->listen(gossip_address));
  return {};
}

Status PeerTransport::set_identity(const crypto::NodeIdentity& identity) {
  const crypto::Digest before = std::exchange(ca_digest_, identity.issuer().digest());
  if (responder_ && before != ca_digest_) serve_discovery(managers_);
  return links_.set_identity(identity);
}

Status PeerTransport::send(NodeId to, const SocketAddress& address, ports::Channel channel,
                           std::string bytes) {
  return links_.send(to, address, std::move(bytes), channel);
}

void PeerTransport::send_on_all_connections(NodeId to, const SocketAddress& address,
                                            std::string bytes) {
  links_.send_everywhere(to, address, bytes);
}

void PeerTransport::reply(uint64_t connection, std::string bytes) {
  static_cast<void>(links_.reply(connection, std::move(bytes)).ok());
}

void PeerTransport::send_datagram(const SocketAddress& to, std::string_view bytes) {
  // The socket counts errors; gossip does not depend on single datagrams
  static_cast<void>(gossip_->send(to, bytes).ok());
}

void PeerTransport::send_sync(const SocketAddress& to, std::string_view bytes) {
  exchange_->call(to, bytes, [](const Result<std::string>&) {});
}

void PeerTransport::use_gossip_keys(const std::vector<std::string>& keys) {
  auto for_datagrams = crypto::KeyRing::make(keys);
  auto for_exchange = crypto::KeyRing::make(keys);
  if (!for_datagrams.ok() || !for_exchange.ok()) return;
  gossip_->set_keys(std::move(for_datagrams).value());
  exchange_->set_keys(std::move(for_exchange).value());
}

std::vector<SocketAddress> PeerTransport::other_addresses(const SocketAddress& advertised) const {
  if (!is_wildcard(listen_)) return {};
  return daemon::other_addresses({advertised.ip, listen_.port});
}

void PeerTransport::serve_discovery(Managers managers) {
  responder_.reset();
  managers_ = managers;
  if (!managers) return;
  responder_ = std::make_unique<transport::DiscoveryResponder>(loop_, ca_digest_, [this] {
    std::vector<SocketAddress> all = managers_();  // begins with this node
    if (all.empty()) return all;
    const std::vector<SocketAddress> others = other_addresses(all.front());
    all.insert(all.begin() + 1, others.begin(), others.end());
    return all;
  });
  if (const Status opened = responder_->start(); !opened.ok()) {
    log_.warn("other nodes cannot find this manager on the LAN", {{"error", opened.error()}});
  }
}

void PeerTransport::discover_managers() {
  if (finder_) return;
  finder_ = std::make_unique<transport::DiscoveryFinder>(
      loop_, ca_digest_,
      [this](const std::vector<SocketAddress>& found) {
        for (const SocketAddress& address : found) links_.dial_unknown(address);
      },
      [this] { finder_.reset(); });
  // There is no LAN yet; the caller tries again later
  if (!finder_->start(loop_.now() + transport::kDiscoveryTimeout).ok()) finder_.reset();
}

}  // namespace es::daemon
