#pragma once
// PeerTransport: implements a driver's transport with TLS links, the gossip socket and LAN
// discovery.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/ports/transport.h"
#include "platform/linux/crypto/node_identity.h"
#include "platform/linux/transport/discovery.h"
#include "platform/linux/transport/gossip_exchange.h"
#include "platform/linux/transport/gossip_socket.h"
#include "platform/linux/transport/peer_links.h"

namespace es::daemon {

class PeerTransport final : public ports::Transport {
 public:
  using OnDirect = std::function<void(transport::DirectConnection)>;

  PeerTransport(loop::Loop& loop, Logger log, OnDirect on_direct = {});

  // Starts to call `listener`, which outlives this object. `listen` is the control port; gossip
  // uses the same address. Errors: kIo (a port is in use, or this machine does not have the
  // address), kInvalid.
  Status open(Listener& listener, const crypto::NodeIdentity& identity, const SocketAddress& listen,
              uint16_t gossip_port, const std::vector<std::string>& gossip_keys);
  Status set_identity(const crypto::NodeIdentity& identity);

  Status send(NodeId to, const SocketAddress& address, ports::Channel channel,
              std::string bytes) override;
  void reply(uint64_t connection, std::string bytes) override;
  void set_extra_timeout(NodeId node, Duration extra) override {
    links_.set_extra_timeout(node, extra);
  }
  void disconnect(NodeId node) override { links_.disconnect(node); }
  void send_on_all_connections(NodeId to, const SocketAddress& address, std::string bytes) override;
  void close() override { links_.close(); }
  void send_datagram(const SocketAddress& to, std::string_view bytes) override;
  void send_sync(const SocketAddress& to, std::string_view bytes) override;
  void use_gossip_keys(const std::vector<std::string>& keys) override;
  void serve_discovery(Managers managers) override;
  void discover_managers() override;

  void dial_direct(NodeId node, uint64_t ticket) { links_.dial_direct(node, ticket); }

  // Where else than at `advertised` the control port can be reached.
  std::vector<SocketAddress> other_addresses(const SocketAddress& advertised) const;
  const transport::PeerLinks& links() const { return links_; }
  // Pre: open().
  const transport::GossipSocket& gossip_socket() const { return *gossip_; }

 private:
  transport::PeerLinks::Callbacks link_callbacks(OnDirect on_direct);

  loop::Loop& loop_;
  Logger log_;
  Listener* listener_ = nullptr;
  SocketAddress listen_;
  crypto::Digest ca_digest_{};
  Managers managers_;  // for the discovery responder
  transport::PeerLinks links_;
  std::unique_ptr<transport::GossipSocket> gossip_;
  std::unique_ptr<transport::GossipExchange> exchange_;
  std::unique_ptr<transport::DiscoveryResponder> responder_;
  std::unique_ptr<transport::DiscoveryFinder> finder_;  // while it searches the LAN
};

}  // namespace es::daemon
