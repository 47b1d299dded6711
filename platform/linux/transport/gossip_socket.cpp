#include "platform/linux/transport/gossip_socket.h"

#include "platform/linux/transport/sockets.h"

namespace es::transport {

namespace {

// Associated data of the encryption. A later format needs another context.
constexpr std::string_view kDatagramContext = "edgeswarm gossip datagram 1";
// Room for one second of gossip; older messages are useless.
constexpr int kReceiveBufferBytes = 128 * 1024;

}  // namespace

GossipSocket::GossipSocket(loop::Loop& loop, crypto::KeyRing keys, OnDatagram on_datagram)
    : loop_(loop), keys_(std::move(keys)), on_datagram_(std::move(on_datagram)) {}

Result<SocketAddress> GossipSocket::open(const SocketAddress& address) {
  ES_TRY(const sockaddr_storage native, to_native(address));
  loop::Handle<uv_udp_t> udp(loop_.native(), this, uv_udp_init);
  int code = uv_udp_bind(udp.get(), reinterpret_cast<const sockaddr*>(&native), 0);
  if (code == 0) {
    int receive_buffer = kReceiveBufferBytes;
    uv_recv_buffer_size(udp.handle(), &receive_buffer);
    code = uv_udp_recv_start(udp.get(), loop::Loop::alloc_read_buffer,
                             [](uv_udp_t* handle, ssize_t size, const uv_buf_t* buffer,
                                const sockaddr* from, unsigned flags) noexcept {
                               loop::call_owner(handle, &GossipSocket::on_received, size,
                                                buffer->base, from, flags);
                             });
  }
  if (code != 0) return os::os_error("cannot gossip on " + address.to_string(), -code);
  udp_ = std::move(udp);
  return address_of(udp_, uv_udp_getsockname);
}

Status GossipSocket::send(const SocketAddress& to, std::string_view payload) {
  if (!udp_.open()) return unavailable("the gossip port is not open");
  if (payload.size() > kMaxPayloadBytes)
    return over_limit("a gossip message does not fit into a datagram");
  ES_TRY(const sockaddr_storage native, to_native(to));
  std::string sealed = keys_.seal(payload, kDatagramContext);
  const uv_buf_t buffer = uv_buf_init(sealed.data(), static_cast<unsigned>(sealed.size()));
  const int code =
      uv_udp_try_send(udp_.get(), &buffer, 1, reinterpret_cast<const sockaddr*>(&native));
  if (code < 0) return os::os_error("cannot gossip to " + to.to_string(), -code);
  ++counters_.sent;
  return {};
}

void GossipSocket::on_received(ssize_t size, const char* bytes, const sockaddr* from,
                               unsigned flags) {
  if (size < 0 || from == nullptr)
    return;  // an ICMP error for an earlier send, or nothing left to read
  const std::string_view sealed(bytes, static_cast<size_t>(size));
  const bool whole =
      (flags & UV_UDP_PARTIAL) == 0 && sealed.size() <= kMaxPayloadBytes + crypto::kSealOverhead;
  const auto payload = whole ? keys_.open(sealed, kDatagramContext) : corrupt("too long");
  if (!payload.ok()) {
    ++counters_.unreadable;
    return;
  }
  ++counters_.received;
  on_datagram_(from_native(from), *payload);
}

}  // namespace es::transport
