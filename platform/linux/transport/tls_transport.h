#pragma once
// TlsTransport: the control port of a node and its connections to others, with mutual TLS 1.3 over
// TCP. A peer is either a member with a verified certificate of this cluster, or unauthenticated: a
// joiner, which has only a join token. This class opens, limits, counts and closes connections.
// PeerLinks decides which connection a message uses.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/log.h"
#include "core/base/result.h"
#include "core/model/address.h"
#include "core/model/peer_identity.h"
#include "platform/linux/transport/tls_connection.h"

namespace es::transport {

// A transport never uses an id twice. 0 means no connection.
using ConnectionId = uint64_t;

struct Opened {
  ConnectionId id = 0;
  std::optional<PeerIdentity> peer;  // empty: the peer is unauthenticated
  SocketAddress address;             // of the peer
  Channel channel = Channel::kControl;
  bool dialed = false;  // by this node
};

struct DialOptions {
  Channel channel = Channel::kControl;
  std::optional<NodeId> node = std::nullopt;  // the expected peer; empty: any member
  // Dials as a joiner: presents no certificate, and trusts only the CA with this digest.
  std::optional<crypto::Digest> ca_digest = std::nullopt;
  SegmentSize segment_size = SegmentSize::kPathMtu;
  uint64_t ticket = 0;  // see Hello
};

class TlsTransport {
 public:
  struct Limits {
    // Bounds memory and descriptors. A leader needs up to two for each node, one per channel.
    size_t max_connections = 512;
    // Limits for unauthenticated peers (docs/internals/design/security.md#authorization): in total,
    // so that they cannot lock members out, and per origin (an IPv4 address or an IPv6 network), so
    // that one origin cannot lock the others out. At either limit, the newest peer replaces another
    // one.
    size_t max_unauthenticated = 64;
    size_t max_unauthenticated_per_origin = 16;
    // Bounds the memory and processor time that peers can use before they are verified.
    size_t max_inbound_handshakes = 32;
    // Each handshake holds one of PSA's 32 key slots between its first and second message, so this
    // must stay below 32.
    size_t max_outbound_handshakes = 24;
    // At max_inbound_handshakes, a new one replaces one that is older than this. It replaces a
    // younger one only if that one's origin has at least two more handshakes than its own. Must
    // exceed a normal handshake, and stay below handshake_timeout.
    Duration handshake_grace_period = seconds(1);
    TlsConnection::Limits connection;
  };

  // Called on the loop, never from inside a method of the transport. They may call any of its
  // methods.
  struct Callbacks {
    std::function<void(const Opened&)> on_open;
    // Valid during the call.
    std::function<void(ConnectionId, std::string_view payload)> on_message;
    // Called once for each connection that was dialed or that opened.
    std::function<void(ConnectionId, const Closed&)> on_closed;
    // Takes the place of `on_open` for a connection with a ticket. It is closed if this is empty.
    std::function<void(DirectConnection)> on_direct = {};
  };

  struct Counters {
    uint64_t accepted = 0, dialed = 0, opened = 0;
    uint64_t refused = 0;          // one side refused the other's certificate
    uint64_t rejected = 0;         // over a limit for connections or handshakes
    uint64_t protocol_errors = 0;  // malformed or oversized frames, handshake timeouts
    uint64_t sends_refused = 0;    // the connection's queue was full
  };

  TlsTransport(loop::Loop& loop, Limits limits, Callbacks callbacks, Logger log);
  ~TlsTransport();
  TlsTransport(const TlsTransport&) = delete;
  TlsTransport& operator=(const TlsTransport&) = delete;

  // Open connections and dials keep the old identity; inbound handshakes are closed. Errors: kIo.
  Status set_identity(const crypto::NodeIdentity& identity);
  // Empty before set_identity().
  std::optional<PeerIdentity> self() const;

  // Port 0 selects a free port. Pre: set_identity(). Errors: kInvalid, kIo (the port is in use, or
  // the address is not ours).
  Result<SocketAddress> listen(const SocketAddress& address);
  void stop_listening() { listening_.reset(); }

  // Always followed by on_open or on_closed. Messages may be sent immediately; they wait for the
  // handshake.
  ConnectionId dial(const SocketAddress& address, const DialOptions& options);

  // Errors: kLimit (the queue is full, the payload is dropped and counted), kUnavailable (no such
  // connection).
  Status send(ConnectionId id, std::string payload);
  void close(ConnectionId id);
  // Call this after the reply to an unauthenticated peer. The connection closes after
  // `linger_timeout`, if the peer has not closed it.
  void finish(ConnectionId id);
  // Closes all connections to this node, because it was removed or must show a new certificate.
  void disconnect(NodeId node);

  size_t queued_bytes(ConnectionId id) const;
  // See TlsConnection::set_extra_timeout(). No effect for an unknown ID.
  void set_extra_timeout(ConnectionId id, Duration extra);
  size_t connection_count() const { return connections_.size(); }
  const Counters& counters() const { return counters_; }

 private:
  class Entry;

  Entry* find(ConnectionId id) const;
  Result<TlsSession> new_session(TlsSession::Side side, const DialOptions& options);
  Entry& add(TlsSession session, TlsSession::Side side);
  void on_connection(int status);
  bool make_room_for_handshake(const std::string& origin);
  void make_room_for_unauthenticated(const std::string& origin);
  void on_open(Entry& entry);
  void on_message(Entry& entry, std::string_view payload);
  void on_closed(Entry& entry, const Closed& closed);
  void defer_on_closed(ConnectionId id, Closed closed);
  void reap();

  loop::Loop& loop_;
  Limits limits_;
  Callbacks callbacks_;
  Logger log_;
  std::shared_ptr<const TlsContext> context_;
  Counters counters_;
  ConnectionId last_id_ = 0;
  std::map<ConnectionId, std::unique_ptr<Entry>> connections_;  // oldest first
  size_t unauthenticated_ = 0;
  size_t inbound_handshakes_ = 0;
  size_t outbound_handshakes_ = 0;
  std::vector<std::pair<ConnectionId, Closed>> ended_;  // reap() reports them
  std::vector<ConnectionId> direct_;                    // reap() hands them over
  loop::Timer reaper_;
  loop::Handle<uv_tcp_t> listening_;
};

}  // namespace es::transport
