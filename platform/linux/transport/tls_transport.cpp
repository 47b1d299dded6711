#include "platform/linux/transport/tls_transport.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include "platform/linux/transport/sockets.h"

namespace es::transport {

namespace {

// The network part of an IPv6 address. One board can choose from 2^64 addresses in its network (RFC
// 4291 §2.5.4).
constexpr size_t kNetworkBytes = 8;

// Twice the default of Limits::max_inbound_handshakes.
constexpr int kBacklog = 64;

// The IPv4 address or IPv6 network of a peer. All its addresses probably have one owner.
std::string origin_of(const sockaddr* native) {
  if (native->sa_family == AF_INET) {
    const auto& v4 = reinterpret_cast<const sockaddr_in*>(native)->sin_addr;
    return {reinterpret_cast<const char*>(&v4), sizeof v4};
  }
  const auto& v6 = reinterpret_cast<const sockaddr_in6*>(native)->sin6_addr;
  const char* bytes = reinterpret_cast<const char*>(&v6);
  if (IN6_IS_ADDR_V4MAPPED(&v6)) return {bytes + sizeof v6 - sizeof(in_addr), sizeof(in_addr)};
  return {bytes, kNetworkBytes};
}

}  // namespace

// A connection, and how the transport counts it.
class TlsTransport::Entry final : public TlsConnection::Listener {
 public:
  Entry(TlsTransport& transport, ConnectionId number, TlsSession session, TlsSession::Side which)
      : id(number),
        side(which),
        began(transport.loop_.now()),
        transport_(transport),
        connection(transport.loop_, std::move(session), which, transport.limits_.connection,
                   *this) {}

  const ConnectionId id;
  const TlsSession::Side side;
  const Instant began;
  std::string origin;  // only for accepted connections
  bool opened = false;
  bool unauthenticated = false;
  bool has_request = false;  // the unauthenticated peer has sent its request
  std::optional<NodeId> node;

 private:
  void on_open() override { transport_.on_open(*this); }
  void on_message(std::string_view payload) override { transport_.on_message(*this, payload); }
  void on_closed(const Closed& closed) override { transport_.on_closed(*this, closed); }

  TlsTransport& transport_;

 public:
  TlsConnection connection;  // last, because it calls back
};

TlsTransport::TlsTransport(loop::Loop& loop, Limits limits, Callbacks callbacks, Logger log)
    : loop_(loop),
      limits_(limits),
      callbacks_(std::move(callbacks)),
      log_(std::move(log)),
      reaper_(loop, [this] { reap(); }) {}

TlsTransport::~TlsTransport() = default;

Status TlsTransport::set_identity(const crypto::NodeIdentity& identity) {
  ES_TRY(context_, TlsContext::member(identity));
  // The owner does not know these yet, so it could not close them, and would take them for new ones.
  // A leader dials a node at the very moment of its promotion, and would go on seeing a worker.
  for (const auto& [id, entry] : connections_) {
    if (!entry->opened && entry->side == TlsSession::Side::kServer) close(id);
  }
  return {};
}

std::optional<PeerIdentity> TlsTransport::self() const {
  return context_ ? context_->self() : std::nullopt;
}

Result<SocketAddress> TlsTransport::listen(const SocketAddress& address) {
  ES_ASSERT(self().has_value());
  loop::Handle<uv_tcp_t> tcp(loop_.native(), this, uv_tcp_init);
  ES_TRY(const SocketAddress bound,
         listen_on<&TlsTransport::on_connection>(tcp, address, kBacklog));
  listening_ = std::move(tcp);
  return bound;
}

void TlsTransport::on_connection(int status) {
  if (status != 0) return log_.warn("cannot accept a connection", {{"error", uv_strerror(status)}});
  ++counters_.accepted;
  auto session = new_session(TlsSession::Side::kServer, {});
  loop::Handle<uv_tcp_t> accepted(loop_.native(), nullptr, uv_tcp_init);
  if (uv_accept(listening_.stream(), accepted.stream()) != 0) return;
  sockaddr_storage storage{};
  int size = sizeof storage;
  auto* native = reinterpret_cast<sockaddr*>(&storage);
  if (uv_tcp_getpeername(accepted.get(), native, &size) != 0) return;  // the peer is gone already
  const std::string origin = origin_of(native);
  if (!session.ok() || !make_room_for_handshake(origin)) {
    ++counters_.rejected;
    log_.warn("refused a connection", {{"reason", "too many connections"}});
    return;
  }
  Entry& entry = add(std::move(session).value(), TlsSession::Side::kServer);
  entry.origin = origin;
  ++inbound_handshakes_;
  entry.connection.accept(std::move(accepted));
}

// Makes room for one more handshake. At the limit, the new handshake replaces an older one, so that
// a few silent sockets cannot keep a node from joining. See Limits::handshake_grace_period.
bool TlsTransport::make_room_for_handshake(const std::string& origin) {
  if (connections_.size() >= limits_.max_connections) return false;
  if (inbound_handshakes_ < limits_.max_inbound_handshakes) return true;
  std::map<std::string, size_t> count;
  const auto is_in_handshake = [](const Entry& entry) {
    return !entry.opened && entry.side == TlsSession::Side::kServer &&
           !entry.connection.is_closed();
  };
  for (const auto& [id, entry] : connections_) {
    if (is_in_handshake(*entry)) ++count[entry->origin];
  }
  for (const auto& [id, entry] : connections_) {
    if (!is_in_handshake(*entry)) continue;
    const bool old = loop_.now() - entry->began >= limits_.handshake_grace_period;
    if (!old && count[entry->origin] <= count[origin] + 1) continue;
    entry->connection.close({CloseKind::kProtocol, "evicted by a newer handshake"});
    return true;
  }
  return false;
}

// At a limit for unauthenticated peers, evicts one. Peers without a request go first, because a
// joiner sends its request at once; then those of the origin with the most connections, oldest
// first.
void TlsTransport::make_room_for_unauthenticated(const std::string& origin) {
  std::map<std::string, size_t> count;
  for (const auto& [id, entry] : connections_) {
    if (entry->unauthenticated && !entry->connection.is_closed()) ++count[entry->origin];
  }
  const bool is_origin_full = count[origin] >= limits_.max_unauthenticated_per_origin;
  if (!is_origin_full && unauthenticated_ < limits_.max_unauthenticated) return;
  Entry* victim = nullptr;
  const auto rank = [&](const Entry& entry) {
    return std::pair(!entry.has_request, count[entry.origin]);
  };
  for (const auto& [id, entry] : connections_) {
    if (!entry->unauthenticated || entry->connection.is_closed()) continue;
    if (is_origin_full && entry->origin != origin) continue;
    if (victim == nullptr || rank(*entry) > rank(*victim)) victim = entry.get();
  }
  if (victim != nullptr)
    victim->connection.close({CloseKind::kByUs, "evicted by a newer unauthenticated peer"});
}

Result<TlsSession> TlsTransport::new_session(TlsSession::Side side, const DialOptions& options) {
  const TlsSession::ExpectedPeer expected{options.node, options.ca_digest};
  if (options.ca_digest) {
    ES_TRY(auto joiner, TlsContext::joiner());
    return TlsSession::make(std::move(joiner), side, expected);
  }
  if (!context_) return unavailable("this node is not a member of a cluster");
  return TlsSession::make(context_, side, expected);
}

TlsTransport::Entry& TlsTransport::add(TlsSession session, TlsSession::Side side) {
  const ConnectionId id = ++last_id_;
  const auto [at, inserted] =
      connections_.emplace(id, std::make_unique<Entry>(*this, id, std::move(session), side));
  ES_ASSERT(inserted);
  return *at->second;
}

ConnectionId TlsTransport::dial(const SocketAddress& address, const DialOptions& options) {
  ++counters_.dialed;
  auto session = new_session(TlsSession::Side::kClient, options);
  std::string error;
  if (!session.ok()) error = session.error().message;
  if (connections_.size() >= limits_.max_connections) error = "too many connections";
  if (outbound_handshakes_ >= limits_.max_outbound_handshakes)
    error = "too many connection attempts at once";
  if (!error.empty()) {
    const ConnectionId id = ++last_id_;
    defer_on_closed(id, {CloseKind::kUnreachable, error});
    return id;
  }
  Entry& entry = add(std::move(session).value(), TlsSession::Side::kClient);
  ++outbound_handshakes_;
  entry.connection.dial(address, {.channel = options.channel, .ticket = options.ticket},
                        options.segment_size);
  return entry.id;
}

void TlsTransport::on_open(Entry& entry) {
  const bool accepted = entry.side == TlsSession::Side::kServer;
  const auto& peer = entry.connection.peer();
  if (!peer) make_room_for_unauthenticated(entry.origin);
  --(accepted ? inbound_handshakes_ : outbound_handshakes_);
  entry.opened = true;
  entry.unauthenticated = !peer;
  if (peer) entry.node = peer->node;
  unauthenticated_ += entry.unauthenticated ? 1 : 0;
  ++counters_.opened;
  if (entry.connection.ticket() != 0) {
    direct_.push_back(entry.id);
    return reaper_.at(loop_.now());
  }
  callbacks_.on_open(
      {entry.id, peer, entry.connection.address(), entry.connection.channel(), !accepted});
}

void TlsTransport::on_message(Entry& entry, std::string_view payload) {
  if (entry.connection.ticket() != 0)
    return entry.connection.close({CloseKind::kProtocol, "a stream's connection has a message"});
  if (entry.unauthenticated) {
    if (std::exchange(entry.has_request, true)) {
      return entry.connection.close(
          {CloseKind::kProtocol, "an unauthenticated peer may send only one request"});
    }
    entry.connection.start_reply_timeout();
  }
  callbacks_.on_message(entry.id, payload);
}

void TlsTransport::on_closed(Entry& entry, const Closed& closed) {
  const bool accepted = entry.side == TlsSession::Side::kServer;
  if (!entry.opened) --(accepted ? inbound_handshakes_ : outbound_handshakes_);
  if (entry.unauthenticated) --unauthenticated_;
  defer_on_closed(entry.id, closed);
  if (closed.kind == CloseKind::kRefused) ++counters_.refused;
  if (closed.kind == CloseKind::kProtocol) ++counters_.protocol_errors;
  if (closed.kind != CloseKind::kRefused && closed.kind != CloseKind::kProtocol) return;
  const LogFields fields = {{"address", entry.connection.address()}, {"reason", closed.reason}};
  // Two messages, so that a flood of inbound connections cannot suppress the other one.
  if (accepted) return log_.warn("inbound connection closed", fields);
  log_.warn("outbound connection closed", fields);
}

// The connection may be on the stack, in one of its own callbacks. So reap() destroys it and
// reports its end, in a later iteration of the loop.
void TlsTransport::defer_on_closed(ConnectionId id, Closed closed) {
  ended_.emplace_back(id, std::move(closed));
  reaper_.at(loop_.now());
}

void TlsTransport::reap() {
  for (const ConnectionId id : std::exchange(direct_, {})) {
    Entry* const entry = find(id);
    auto direct = entry != nullptr ? entry->connection.detach() : std::nullopt;
    close(id);
    if (direct && callbacks_.on_direct) callbacks_.on_direct(*std::move(direct));
  }
  for (const auto& [id, closed] : std::exchange(ended_, {})) {
    const auto entry = connections_.extract(id);
    // The owner is never told about an accepted connection that did not open.
    const bool known = entry.empty() || entry.mapped()->opened ||
                       entry.mapped()->side == TlsSession::Side::kClient;
    if (known) callbacks_.on_closed(id, closed);
  }
}

TlsTransport::Entry* TlsTransport::find(ConnectionId id) const {
  const auto at = connections_.find(id);
  return at == connections_.end() || at->second->connection.is_closed() ? nullptr
                                                                        : at->second.get();
}

Status TlsTransport::send(ConnectionId id, std::string payload) {
  Entry* entry = find(id);
  if (entry == nullptr) return unavailable("the connection is closed");
  Status sent = entry->connection.send(std::move(payload));
  if (!sent.ok()) ++counters_.sends_refused;
  return sent;
}

void TlsTransport::close(ConnectionId id) {
  if (Entry* entry = find(id)) entry->connection.close({CloseKind::kByUs, "closed by this node"});
}

void TlsTransport::finish(ConnectionId id) {
  if (Entry* entry = find(id)) entry->connection.start_linger_timeout();
}

void TlsTransport::disconnect(NodeId node) {
  for (const auto& [id, entry] : connections_) {
    if (entry->node == node) entry->connection.close({CloseKind::kByUs, "closed by this node"});
  }
}

void TlsTransport::set_extra_timeout(ConnectionId id, Duration extra) {
  if (Entry* entry = find(id)) entry->connection.set_extra_timeout(extra);
}

size_t TlsTransport::queued_bytes(ConnectionId id) const {
  const Entry* entry = find(id);
  return entry == nullptr ? 0 : entry->connection.queued_bytes();
}

}  // namespace es::transport
