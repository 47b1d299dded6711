#include "platform/linux/transport/gossip_exchange.h"

#include "core/base/big_endian.h"
#include "platform/linux/transport/segment_size.h"
#include "platform/linux/transport/sockets.h"

namespace es::transport {

namespace {

constexpr std::string_view kRequestContext = "edgeswarm gossip question 1";
constexpr std::string_view kReplyContext = "edgeswarm gossip answer 1";
constexpr size_t kLengthPrefixBytes = 4;
// Twice the default of Limits::max_inbound.
constexpr int kExchangeBacklog = 16;

std::string with_length(const std::string& sealed) {
  std::string message;
  append_big_endian(sealed.size(), kLengthPrefixBytes, message);
  return message + sealed;
}

// The associated data of a reply contains the nonce of its request, so that an old reply cannot be
// replayed for a new request.
std::string reply_context(std::string_view sealed_request) {
  return std::string(kReplyContext) + std::string(sealed_request.substr(0, crypto::kNonceSize));
}

}  // namespace

// One TCP connection. The client writes a message, then reads one; the server reads first.
class GossipExchange::Stream {
 public:
  Stream(GossipExchange& exchange, Done<std::string> on_done)
      : done(std::move(on_done)),
        exchange_(exchange),
        deadline_(exchange.loop_, [this] { fail(Error{Errc::kTimeout, "no reply in time"}); }),
        tcp_(exchange.loop_.native(), this, uv_tcp_init) {
    deadline_.after(exchange.limits_.timeout);
  }

  void call(const sockaddr_storage& to, std::string sealed) {
    request_ = std::move(sealed);
    use_small_segments(tcp_, to.ss_family);
    fail_on_error(loop::connect<&Stream::on_connected>(tcp_, to));
  }

  void accept(uv_stream_t* listening) {
    fail_on_error(uv_accept(listening, tcp_.stream()));
    if (!stopped()) read();
  }

  void stop() {
    deadline_.cancel();
    tcp_.reset();
  }
  bool stopped() const { return !tcp_.open(); }

  Done<std::string> done;  // empty: this side is the server

 private:
  void fail(Error error) { exchange_.end(*this, std::move(error)); }

  void fail_on_error(int code) {
    if (code != 0) fail(unavailable(uv_strerror(code)));
  }

  void on_connected(int status) {
    if (status != 0) return fail(unavailable(uv_strerror(status)));
    write(request_);
    if (!stopped()) read();
  }

  void read() { fail_on_error(loop::start_reading<&Stream::on_read>(tcp_)); }

  void on_read(ssize_t size, const char* bytes) {
    if (size < 0) return fail(unavailable("the other end closed the connection"));
    buffer_.append(bytes, static_cast<size_t>(size));
    if (buffer_.size() < kLengthPrefixBytes) return;
    const auto length = static_cast<size_t>(read_big_endian(buffer_.substr(0, kLengthPrefixBytes)));
    if (length > kMaxMessageBytes) return fail(corrupt("a gossip message is larger than 256 KiB"));
    if (buffer_.size() - kLengthPrefixBytes < length) return;
    uv_read_stop(tcp_.stream());
    on_message(std::string_view(buffer_).substr(kLengthPrefixBytes, length));
  }

  void on_message(std::string_view sealed) {
    if (done) return exchange_.end(*this, exchange_.keys_.open(sealed, reply_context(request_)));
    const auto request = exchange_.keys_.open(sealed, kRequestContext);
    if (!request.ok()) return fail(request.error());
    const std::string reply = exchange_.handler_(address_of(tcp_, uv_tcp_getpeername), *request);
    write(exchange_.keys_.seal(reply, reply_context(sealed)));
  }

  void write(const std::string& sealed) {
    if (sealed.size() > kMaxMessageBytes)
      return fail(over_limit("a gossip message is larger than 256 KiB"));
    fail_on_error(loop::write<&Stream::on_written>(tcp_, with_length(sealed)));
  }

  void on_written(int status) {
    if (status != 0) return fail(unavailable(uv_strerror(status)));
    if (!done) exchange_.end(*this, std::string());
  }

  GossipExchange& exchange_;
  std::string request_;  // sealed
  std::string buffer_;
  loop::Timer deadline_;
  loop::Handle<uv_tcp_t> tcp_;
};

GossipExchange::GossipExchange(loop::Loop& loop, Limits limits, crypto::KeyRing keys,
                               Handler handler)
    : loop_(loop),
      limits_(limits),
      keys_(std::move(keys)),
      handler_(std::move(handler)),
      reaper_(loop, [this] { reap(); }) {}

GossipExchange::~GossipExchange() = default;

Result<SocketAddress> GossipExchange::listen(const SocketAddress& address) {
  loop::Handle<uv_tcp_t> tcp(loop_.native(), this, uv_tcp_init);
  ES_TRY(const SocketAddress bound,
         listen_on<&GossipExchange::on_connection>(tcp, address, kExchangeBacklog));
  listening_ = std::move(tcp);
  return bound;
}

void GossipExchange::on_connection(int status) {
  if (status != 0) return;
  if (count_streams(false) < limits_.max_inbound)
    return add_stream(nullptr).accept(listening_.stream());
  ++counters_.rejected;
  loop::Handle<uv_tcp_t> refused(loop_.native(), nullptr, uv_tcp_init);
  uv_accept(listening_.stream(), refused.stream());
}

void GossipExchange::call(const SocketAddress& to, std::string_view request,
                          Done<std::string> done) {
  ES_ASSERT(done != nullptr);
  const bool busy = count_streams(true) >= limits_.max_outbound;
  Stream& stream = add_stream(std::move(done));
  if (busy) return end(stream, over_limit("too many gossip exchanges at once"));
  const auto native = to_native(to);
  if (!native.ok()) return end(stream, native.error());
  stream.call(*native, keys_.seal(request, kRequestContext));
}

GossipExchange::Stream& GossipExchange::add_stream(Done<std::string> done) {
  return *streams_.emplace_back(std::make_unique<Stream>(*this, std::move(done)));
}

size_t GossipExchange::count_streams(bool outbound) const {
  size_t number = 0;
  for (const auto& one : streams_)
    number += !one->stopped() && (one->done != nullptr) == outbound ? 1 : 0;
  return number;
}

// The stream may be on the stack. So reap() destroys it and delivers its result, in a later
// iteration of the loop.
void GossipExchange::end(Stream& stream, Result<std::string> result) {
  if (stream.stopped()) return;
  stream.stop();
  if (result.ok() && !stream.done) ++counters_.served;
  if (stream.done) results_.emplace_back(stream.done, std::move(result));
  reaper_.at(loop_.now());
}

void GossipExchange::reap() {
  std::erase_if(streams_, [](const auto& one) { return one->stopped(); });
  for (auto& [done, result] : std::exchange(results_, {})) done(std::move(result));
}

}  // namespace es::transport
