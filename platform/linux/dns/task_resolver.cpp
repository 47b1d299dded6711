#include "platform/linux/dns/task_resolver.h"

#include <utility>

#include "platform/linux/dns/stream_frame.h"
#include "platform/linux/loop/stream.h"

namespace es::dns {

namespace {

// Concurrent relayed queries; further ones get SERVFAIL. Each needs a socket. The limit per task
// must stay well below that of the node, so that one task cannot starve the others. A lookup takes
// two queries, and a monitor makes a hundred lookups at once.
constexpr size_t kMaxRelayedPerTask = 256;
constexpr long kMaxRelayedPerNode = 1'024;
// Bounds the memory of waiting queries. Real ones are much smaller.
constexpr size_t kMaxRelayedBytes = 4'096;
// Per task; further ones are closed. Each can buffer kMaxReceivedBytes.
constexpr size_t kMaxTcpConnections = 8;
// RFC 7766 §6.2.3. Must exceed Upstream::timeout, the longest time for one query.
constexpr Duration kTcpIdleTimeout = seconds(10);
// How long a query waits for a starting daemon to learn the names, before it gets SERVFAIL. Must
// stay below the 5 s timeout of clients (resolv.conf(5)).
constexpr Duration kStartupTimeout = seconds(4);
// The latency that polling adds to such a query.
constexpr Duration kStartupRetryInterval = milliseconds(50);
constexpr int kBacklog = 8;  // as kMaxTcpConnections
// One message with its length prefix. Reading stops above this.
constexpr size_t kMaxReceivedBytes = 2 + kMaxTcpBytes;

}  // namespace

QueryHandler::QueryHandler(const Context& context, Transport transport)
    : context_(context), transport_(transport), retry_(context.loop, [this] {
        for (Postponed& one : std::exchange(postponed_, {}))
          handle(one.message, std::move(one.send), one.deadline);
      }) {}

void QueryHandler::handle(std::string_view message, Send send) {
  ++context_.counters.queries;
  handle(message, std::move(send), context_.loop.now() + kStartupTimeout);
}

void QueryHandler::handle(std::string_view message, Send send, Instant deadline) {
  const size_t max_size = transport_ == Transport::kTcp ? kMaxTcpBytes : 0;
  auto response = context_.names.respond(context_.client, message, max_size);
  // NameTable returns SERVFAIL only for a name that a starting daemon may still learn.
  const bool is_early = response && has_rcode(*response, Rcode::kServFail);
  if (response && (!is_early || context_.loop.now() >= deadline)) return send(std::move(*response));
  const bool is_over_limit = relayed_.size() + postponed_.size() >= kMaxRelayedPerTask ||
                             message.size() > kMaxRelayedBytes ||
                             context_.relay_token.use_count() > kMaxRelayedPerNode;
  if (is_over_limit) {
    ++context_.counters.refused;
    return send(error_response(message, Rcode::kServFail));
  }
  if (!is_early) return relay(message, std::move(send));
  postponed_.push_back({std::string(message), std::move(send), deadline});
  if (!retry_.armed()) retry_.after(kStartupRetryInterval);
}

void QueryHandler::relay(std::string_view message, Send send) {
  // resolv.conf is read each time, because it changes with the node's network. This takes 20 µs.
  Upstream upstream = context_.upstream(context_.client);
  std::string key(message.substr(2));  // without the ID
  key += transport_ == Transport::kTcp ? "\nstream\n" : "\ndatagram\n";
  key += upstream.has_lan ? "lan\n" : "confined\n";
  key += upstream.servers;
  // The same address may be another server for another task.
  if (upstream.open_socket) key += context_.client.to_string();
  if (auto cached = context_.cache.find(context_.loop.now(), key, message))
    return send(std::move(*cached));
  const auto position = relayed_.insert(relayed_.end(), nullptr);
  auto done = [this, position, query = std::string(message), key = std::move(key),
               send = std::move(send), relay_token = context_.relay_token](std::string response) {
    context_.cache.insert(context_.loop.now(), key, response);
    if (!is_conclusive(response))
      response = context_.cache.find_stale(context_.loop.now(), key, query).value_or(response);
    relayed_.erase(position);
    send(response.empty() ? error_response(query, Rcode::kServFail) : std::move(response));
  };
  *position = std::make_unique<RelayedQuery>(context_.loop, std::move(upstream),
                                             std::string(message), transport_, std::move(done));
}

ResolverConnection::ResolverConnection(const Context& context, loop::Handle<uv_tcp_t> tcp,
                                       std::function<void()> closed)
    : tcp_(std::move(tcp)),
      closed_(std::move(closed)),
      handler_(context, Transport::kTcp),
      idle_(context.loop, [this] { std::exchange(closed_, nullptr)(); }) {
  tcp_.adopt(this);
  const bool reads = loop::start_reading<&ResolverConnection::on_read>(tcp_) == 0;
  idle_.after(reads ? kTcpIdleTimeout : Duration());
}

void ResolverConnection::on_read(ssize_t size, const char* bytes) {
  if (size < 0) {
    if (!is_responding_) idle_.after({});
    return;
  }
  received_.append(bytes, static_cast<size_t>(size));
  if (received_.size() > kMaxReceivedBytes) uv_read_stop(tcp_.stream());
  handle_next();
}

void ResolverConnection::handle_next() {
  while (!is_responding_) {
    const auto message = take_framed(received_);
    if (!message) break;
    is_responding_ = true;
    idle_.after(kTcpIdleTimeout);
    handler_.handle(*message, [this](const std::string& response) { send(response); });
  }
  if (received_.size() <= kMaxReceivedBytes)
    loop::start_reading<&ResolverConnection::on_read>(tcp_);  // no effect if it reads already
}

void ResolverConnection::send(const std::string& response) {
  if (response.empty())
    is_responding_ = false;
  else if (loop::write<&ResolverConnection::on_written>(tcp_, framed(response)) != 0)
    idle_.after({});
}

void ResolverConnection::on_written(int status) {
  if (status != 0) return idle_.after({});
  is_responding_ = false;
  handle_next();
}

TaskResolver::TaskResolver(const Context& context, Sockets sockets)
    : context_(context),
      handler_(context, Transport::kUdp),
      udp_(context.loop.native(), this, uv_udp_init),
      tcp_(context.loop.native(), this, uv_tcp_init) {
  const auto received = [](uv_udp_t* handle, ssize_t size, const uv_buf_t* buffer,
                           const sockaddr* from, unsigned flags) noexcept {
    loop::call_owner(handle, &TaskResolver::on_datagram, size, buffer->base, from, flags);
  };
  if (uv_udp_open(udp_.get(), sockets.udp.get()) == 0) {
    sockets.udp.release();
    uv_udp_recv_start(udp_.get(), loop::Loop::alloc_read_buffer, received);
  }
  if (uv_tcp_open(tcp_.get(), sockets.tcp.get()) == 0) {
    sockets.tcp.release();
    loop::listen<&TaskResolver::on_connection>(tcp_, kBacklog);
  }
}

int TaskResolver::datagram_socket() const {
  int socket = -1;
  uv_fileno(udp_.handle(), &socket);
  return socket;
}

void TaskResolver::on_datagram(ssize_t size, const char* bytes, const sockaddr* from,
                               unsigned flags) {
  if (size < 0 || from == nullptr || (flags & UV_UDP_PARTIAL) != 0) return;
  const auto address = *reinterpret_cast<const sockaddr_in*>(from);
  handler_.handle({bytes, static_cast<size_t>(size)}, [this, address](std::string response) {
    if (response.empty()) return;
    const uv_buf_t buffer = uv_buf_init(response.data(), static_cast<unsigned>(response.size()));
    // If the task's buffer is full, it retries.
    uv_udp_try_send(udp_.get(), &buffer, 1, reinterpret_cast<const sockaddr*>(&address));
  });
}

void TaskResolver::on_connection(int status) {
  if (status != 0) return;
  loop::Handle<uv_tcp_t> tcp(context_.loop.native(), this, uv_tcp_init);
  if (uv_accept(tcp_.stream(), tcp.stream()) != 0) return;
  if (connections_.size() >= kMaxTcpConnections) {
    ++context_.counters.refused;
    return;
  }
  const auto position = connections_.insert(connections_.end(), nullptr);
  *position = std::make_unique<ResolverConnection>(
      context_, std::move(tcp), [this, position] { connections_.erase(position); });
}

}  // namespace es::dns
