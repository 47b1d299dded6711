#pragma once
// Transport: exchanges bytes with other nodes. Connections are mutually authenticated; the
// certificate identifies the sender. Messages arrive at most once, and in order while a connection
// lasts. When a connection ends, the peer is reported as lost.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/address.h"
#include "core/model/peer_identity.h"

namespace es::ports {

// Large messages use a separate connection, to avoid head-of-line blocking of urgent ones.
enum class Channel : uint8_t { kControl = 0, kBulk = 1 };  // the numbers are on the wire

class Transport {
 public:
  virtual ~Transport() = default;

  // Receives messages and events. Never called from inside a method of the transport. Views are
  // valid only during the call.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_message(const PeerIdentity& from, std::string_view bytes) = 0;
    // From a peer without a certificate, which may only ask to join.
    virtual void on_unauthenticated_message(uint64_t connection, const SocketAddress& from,
                                            std::string_view bytes) = 0;
    // The last connection of the channel ended, or a new one could not be opened; not called after
    // disconnect().
    virtual void on_peer_lost(NodeId peer, Channel channel) = 0;
    // The peer accepts connections, but they make no progress, even with small segments. Its
    // control connections were closed.
    virtual void on_peer_stalled(NodeId) {}
    virtual void on_datagram(const SocketAddress& from, std::string_view bytes) = 0;
    virtual void on_sync(std::string_view bytes) = 0;
    // A member with a manager's certificate replied to discovery at this address.
    virtual void on_manager_found(NodeId, const SocketAddress&) {}
  };

  // `address` is where to connect to the node, if that is necessary; empty: the last known address.
  // Never blocks; success means queued. Errors: kUnavailable (not reachable now), kLimit (the queue
  // is full, or the message too large).
  virtual Status send(NodeId to, const SocketAddress& address, Channel channel,
                      std::string bytes) = 0;
  // Sends on the control channel, over all open connections with nodes of this identity. If there
  // is none, works like send().
  virtual void send_on_all_connections(NodeId to, const SocketAddress& address, std::string bytes) {
    static_cast<void>(send(to, address, Channel::kControl, std::move(bytes)).ok());
  }
  // Replies to an unauthenticated peer. No effect if its connection is closed.
  virtual void reply(uint64_t connection, std::string bytes) = 0;
  // The link to the node is slow: its connections wait this much longer before they count as lost.
  // 0 ends that.
  virtual void set_extra_timeout(NodeId, Duration) {}
  // Closes every connection with the node.
  virtual void disconnect(NodeId node) = 0;
  // Closes all connections and accepts no new ones.
  virtual void close() = 0;

  // Encrypts the datagram with the gossip key. Datagrams may be lost, duplicated and reordered.
  virtual void send_datagram(const SocketAddress& to, std::string_view bytes) = 0;
  // Sends gossip data that does not fit into a datagram, encrypted with the gossip key. It may be
  // lost.
  virtual void send_sync(const SocketAddress& to, std::string_view bytes) = 0;
  // Encrypts with the first key, and decrypts with all. Unusable keys change nothing.
  virtual void use_gossip_keys(const std::vector<std::string>& keys) = 0;

  // Sends these addresses to boards that search for their cluster on the LAN; null: does not reply.
  using Managers = std::function<std::vector<SocketAddress>()>;
  virtual void serve_discovery(Managers managers) = 0;
  // Searches the LAN for managers of this cluster. Calls the listener only for those that prove it
  // with their certificate. A search in progress continues.
  virtual void discover_managers() {}
};

}  // namespace es::ports
