#include "platform/linux/dns/task_resolver.h"

#include <utility>

#include "platform/linux/dns/stream_frame.h"
#include "platform/linux/loop/stream.h"

namespace es::dns {

namespace {

// Of each task, at a time. More queries get "server failure", and more connections are closed.
constexpr size_t kMaxRelayed = 64;
constexpr long kMaxRelayedPerNode = 256;  // each needs a socket
constexpr size_t kMaxRelayedSize = 4'096;
constexpr size_t kMaxStreams = 8;
constexpr Duration kStreamPatience = seconds(10);
// Clients give a server five seconds.
constexpr Duration kStartPatience = seconds(4);
constexpr Duration kStartRetry = milliseconds(50);
constexpr int kBacklog = 8;
constexpr size_t kMaxReceived = 2 + kMaxStreamMessage;

}  // namespace

Answers::Answers(const Context& context, Carrier carrier)
    : context_(context), carrier_(carrier), retry_(context.loop, [this] {
        for (Postponed& one : std::exchange(postponed_, {}))
          answer(one.message, std::move(one.send), one.deadline);
      }) {}

void Answers::answer(std::string_view message, Send send) {
  ++context_.counters.queries;
  answer(message, std::move(send), context_.loop.now() + kStartPatience);
}

void Answers::answer(std::string_view message, Send send, Instant deadline) {
  const size_t max_size = carrier_ == Carrier::kStream ? kMaxStreamMessage : 0;
  auto response = context_.names.respond(context_.asker, message, max_size);
  // NameTable fails only for a name that a daemon which has just started may still hear of.
  const bool is_early = response && has_code(*response, Code::kServerFailure);
  if (response && (!is_early || context_.loop.now() >= deadline)) return send(std::move(*response));
  const bool is_too_much = relayed_.size() + postponed_.size() >= kMaxRelayed ||
                           message.size() > kMaxRelayedSize ||
                           context_.ticket.use_count() > kMaxRelayedPerNode;
  if (is_too_much) {
    ++context_.counters.refused;
    return send(refuse(message, Code::kServerFailure));
  }
  if (!is_early) return relay(message, std::move(send));
  postponed_.push_back({std::string(message), std::move(send), deadline});
  if (!retry_.armed()) retry_.after(kStartRetry);
}

void Answers::relay(std::string_view message, Send send) {
  // The file changes when the node gets another network. To read it takes some 20 µs.
  Upstream upstream = context_.upstream(context_.asker);
  std::string key(message.substr(2));  // without the ID
  key += carrier_ == Carrier::kStream ? "\nstream\n" : "\ndatagram\n";
  key += upstream.servers;
  // The same address may be another server for another task.
  if (upstream.open_socket) key += context_.asker.to_string();
  if (auto known = context_.answers.find(context_.loop.now(), key, message))
    return send(std::move(*known));
  const auto place = relayed_.insert(relayed_.end(), nullptr);
  auto done = [this, place, asked = std::string(message), key = std::move(key),
               send = std::move(send), ticket = context_.ticket](std::string response) {
    context_.answers.keep(context_.loop.now(), key, response);
    relayed_.erase(place);
    send(response.empty() ? refuse(asked, Code::kServerFailure) : std::move(response));
  };
  *place = std::make_unique<RelayedQuery>(context_.loop, std::move(upstream), std::string(message),
                                          carrier_, std::move(done));
}

ResolverStream::ResolverStream(const Context& context, loop::Handle<uv_tcp_t> tcp,
                               std::function<void()> closed)
    : tcp_(std::move(tcp)),
      closed_(std::move(closed)),
      answers_(context, Carrier::kStream),
      idle_(context.loop, [this] { std::exchange(closed_, nullptr)(); }) {
  tcp_.adopt(this);
  const bool reads = loop::start_reading<&ResolverStream::on_read>(tcp_) == 0;
  idle_.after(reads ? kStreamPatience : Duration());
}

void ResolverStream::on_read(ssize_t size, const char* bytes) {
  if (size < 0) {
    if (!is_answering_) idle_.after({});
    return;
  }
  received_.append(bytes, static_cast<size_t>(size));
  if (received_.size() > kMaxReceived) uv_read_stop(tcp_.stream());
  answer_next();
}

void ResolverStream::answer_next() {
  while (!is_answering_) {
    const auto message = take_framed(received_);
    if (!message) break;
    is_answering_ = true;
    idle_.after(kStreamPatience);
    answers_.answer(*message, [this](const std::string& response) { send(response); });
  }
  if (received_.size() <= kMaxReceived)
    loop::start_reading<&ResolverStream::on_read>(tcp_);  // no effect if it reads already
}

void ResolverStream::send(const std::string& response) {
  if (response.empty())
    is_answering_ = false;
  else if (loop::write<&ResolverStream::on_written>(tcp_, framed(response)) != 0)
    idle_.after({});
}

void ResolverStream::on_written(int status) {
  if (status != 0) return idle_.after({});
  is_answering_ = false;
  answer_next();
}

TaskResolver::TaskResolver(const Context& context, Sockets sockets)
    : context_(context),
      answers_(context, Carrier::kDatagram),
      udp_(context.loop.native(), this, uv_udp_init),
      tcp_(context.loop.native(), this, uv_tcp_init) {
  const auto received = [](uv_udp_t* handle, ssize_t size, const uv_buf_t* buffer,
                           const sockaddr* from, unsigned flags) noexcept {
    loop::tell_owner(handle, &TaskResolver::on_datagram, size, buffer->base, from, flags);
  };
  if (uv_udp_open(udp_.get(), sockets.datagrams.get()) == 0) {
    sockets.datagrams.release();
    uv_udp_recv_start(udp_.get(), loop::Loop::lend_buffer, received);
  }
  if (uv_tcp_open(tcp_.get(), sockets.streams.get()) == 0) {
    sockets.streams.release();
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
  answers_.answer({bytes, static_cast<size_t>(size)}, [this, address](std::string response) {
    if (response.empty()) return;
    const uv_buf_t buffer = uv_buf_init(response.data(), static_cast<unsigned>(response.size()));
    // If the task's buffer is full, it asks again.
    uv_udp_try_send(udp_.get(), &buffer, 1, reinterpret_cast<const sockaddr*>(&address));
  });
}

void TaskResolver::on_connection(int status) {
  if (status != 0) return;
  loop::Handle<uv_tcp_t> tcp(context_.loop.native(), this, uv_tcp_init);
  if (uv_accept(tcp_.stream(), tcp.stream()) != 0) return;
  if (streams_.size() >= kMaxStreams) {
    ++context_.counters.refused;
    return;
  }
  const auto place = streams_.insert(streams_.end(), nullptr);
  *place = std::make_unique<ResolverStream>(context_, std::move(tcp),
                                            [this, place] { streams_.erase(place); });
}

}  // namespace es::dns
