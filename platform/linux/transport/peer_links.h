#pragma once
// PeerLinks: sends messages to nodes, and manages the connections for them. Each node has one link
// per channel. A link connects when there is something to send and the other node has not connected
// yet, reports failures quickly, and closes when it is idle. Messages arrive at most once, and in
// order while a link keeps its connection. When the connection changes, messages can be lost or
// reordered; Raft and the sessions tolerate this.
//
// Control connections always use small segments, and bulk connections after one has stalled. If
// even those do not pass, the node's control connections are closed
// (docs/internals/design/networks.md#connections).

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/backoff.h"
#include "platform/linux/transport/tls_transport.h"

namespace es::transport {

class PeerLinks {
 public:
  struct Limits {
    TlsTransport::Limits transport;
    // One link per node and channel, so this allows 1,024 nodes.
    size_t max_links = 2048;
    // After a failed dial; doubles each time. The maximum bounds how long a node that has returned
    // stays undialed.
    Duration min_backoff = milliseconds(50);
    Duration max_backoff = seconds(2);
    Duration idle_timeout = minutes(5);  // closes a connection without messages
    // Idle timeout for the spare connection, if two nodes dialed each other at the same moment.
    // Must exceed the time that its messages need to arrive.
    Duration spare_timeout = seconds(10);
    // A link switches to the preferred connection only after this time without sending. On a LAN,
    // earlier messages have arrived by then, so the order is kept.
    Duration switch_delay = milliseconds(20);
  };

  // Called on the loop, never from inside a method of this class.
  struct Callbacks {
    std::function<void(const PeerIdentity&, Channel, std::string_view payload)> on_message;
    // The last connection of a link ended, or a dial failed.
    std::function<void(NodeId, Channel, const Closed&)> on_down;
    // dial_unknown() found a member at this address.
    std::function<void(const PeerIdentity&, const SocketAddress&)> on_member_found = {};
    // The request of an unauthenticated peer, which may only ask to join. Call reply() or drop().
    std::function<void(ConnectionId, const SocketAddress&, std::string_view payload)>
        on_unauthenticated;
    // Follows on_down if the node accepts connections, but not even small segments pass.
    std::function<void(NodeId)> on_stalled = {};
    // This node or a member has dialed with a ticket, which nobody has checked yet.
    std::function<void(DirectConnection)> on_direct = {};
  };

  PeerLinks(loop::Loop& loop, Limits limits, Callbacks callbacks, Logger log);
  PeerLinks(const PeerLinks&) = delete;
  PeerLinks& operator=(const PeerLinks&) = delete;

  // Keeps open connections if only the dates of the certificate changed. If the node, role or
  // cluster changed, closes them, so that all peers see the new identity. Errors: kIo.
  Status set_identity(const crypto::NodeIdentity& identity);
  // Port 0 selects a free port. Pre: set_identity(). Errors: kInvalid, kIo.
  Result<SocketAddress> listen(const SocketAddress& address) { return transport_.listen(address); }

  // Queues the message and never blocks. `hint`: the address to dial if there is no connection;
  // empty: the last known address. Errors: kUnavailable (not reachable now: no address, or the last
  // dial failed a moment ago), kLimit (the queue is full or the payload too large).
  Status send(NodeId node, const SocketAddress& hint, std::string payload,
              Channel channel = Channel::kControl);
  // Sends on the control channel, over every open connection, because clones present the same
  // certificate. Falls back to send() if no connection is open. Ignores errors.
  void send_everywhere(NodeId node, const SocketAddress& hint, const std::string& payload);
  // Sends the only reply that an unauthenticated peer gets, then ends its connection. Errors:
  // kUnavailable (the connection is closed), kLimit.
  Status reply(ConnectionId id, std::string payload) {
    ES_CHECK(transport_.send(id, std::move(payload)));
    transport_.finish(id);
    return {};
  }
  // Closes the connection of an unauthenticated peer, without a reply.
  void drop(ConnectionId id) { transport_.close(id); }

  // Dials an address without knowing which node has it. If it is a member, calls on_member_found
  // and uses the connection like any other. Does nothing while kMaxUnknownDials such dials are in
  // progress.
  void dial_unknown(const SocketAddress& address);
  // Must stay below TlsTransport::Limits::max_outbound_handshakes, so that other dials still work.
  static constexpr size_t kMaxUnknownDials = 16;

  // Dials the address of the node's bulk link, and calls on_direct if that succeeds.
  void dial_direct(NodeId node, uint64_t ticket);

  // Stops listening and closes all connections.
  void close();
  // See ports::Transport::set_extra_timeout().
  void set_extra_timeout(NodeId node, Duration extra);
  // Closes all links to this node.
  void disconnect(NodeId node) { transport_.disconnect(node); }
  bool connected(NodeId node, Channel channel = Channel::kControl) const;
  size_t queued_bytes(NodeId node, Channel channel) const;
  const TlsTransport::Counters& counters() const { return transport_.counters(); }
  size_t connection_count() const { return transport_.connection_count(); }

 private:
  using Key = std::pair<NodeId, Channel>;
  struct Link {
    SocketAddress address;
    std::vector<ConnectionId> open;  // oldest first
    ConnectionId sending = 0;        // one of `open`, or being dialed; 0: none
    std::optional<Backoff> backoff;  // while dials fail
    Instant next_dial;
    Instant last_sent;
  };
  struct Connection {
    Key key;
    PeerIdentity peer;
    bool dialed = false;
    Instant last_used;
    Instant begun;
    SegmentSize segment_size = SegmentSize::kPathMtu;  // only while it is being dialed
  };

  Result<ConnectionId> connection_for(const Key& key, Link& link);
  ConnectionId preferred(const Link& link) const;
  void move_to_preferred(Link& link);
  void on_open(const Opened& opened);
  void replace_older(Link& link, const Opened& opened);
  void abandon_dial(Link& link, ConnectionId opened, bool was_unknown);
  void on_message(ConnectionId id, std::string_view payload);
  void on_closed(ConnectionId id, const Closed& closed);
  bool on_stall(const Connection& connection, const Closed& closed);
  void close_link(NodeId node, Channel channel);
  void back_off(Link& link, const Closed& closed);
  void apply_extra_timeout(NodeId node, ConnectionId id);
  void sweep();

  loop::Loop& loop_;
  Limits limits_;
  Callbacks callbacks_;
  Logger log_;
  size_t ca_count_ = 0;
  std::map<NodeId, Instant> small_segments_until_;  // for bulk connections
  std::map<NodeId, Duration> extra_timeouts_;       // only of slow members
  std::map<Key, Link> links_;
  std::map<ConnectionId, Connection> connections_;  // to members
  std::map<ConnectionId, SocketAddress> unauthenticated_;
  std::map<ConnectionId, SocketAddress> unknown_dials_;  // being dialed
  loop::Timer sweeper_;
  TlsTransport transport_;  // last, because it calls back
};

}  // namespace es::transport
