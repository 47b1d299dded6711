#include <sys/socket.h>
#include <unistd.h>

#include <cstring>

#include "platform/linux/os/os_error.h"
#include "platform/linux/transport/discovery.h"
#include "platform/linux/transport/native_address.h"

namespace es::transport {

Status LanSocket::open(uint16_t port) {
  const sockaddr_in any{AF_INET, htons(port), {INADDR_ANY}, {}};
  loop::Handle<uv_udp_t> udp(loop_.native(), this, uv_udp_init);
  int code = uv_udp_bind(udp.get(), reinterpret_cast<const sockaddr*>(&any), UV_UDP_REUSEADDR);
  if (code == 0) code = uv_udp_set_broadcast(udp.get(), 1);
  if (code == 0) code = uv_udp_set_multicast_ttl(udp.get(), 1);  // never past a router
  if (code == 0) {
    code = uv_udp_recv_start(
        udp.get(), loop::Loop::alloc_read_buffer,
        [](uv_udp_t* handle, ssize_t size, const uv_buf_t* buffer, const sockaddr* from,
           unsigned) noexcept {
          auto* self = loop::owner_of<LanSocket>(handle);
          if (self == nullptr || size <= 0 || from == nullptr) return;
          const auto on_datagram = self->on_datagram_;  // the call may destroy the socket
          on_datagram(from_native(from), {buffer->base, static_cast<size_t>(size)});
        });
  }
  if (code != 0) return os::os_error("cannot use UDP port " + std::to_string(port), -code);
  udp_ = std::move(udp);
  return {};
}

int LanSocket::fd() const {
  int fd = -1;
  return udp_.open() && uv_fileno(udp_.handle(), &fd) == 0 ? fd : -1;
}

// IP_PKTINFO (ip(7)) selects the interface for one datagram. Multicast and broadcast then need no
// route.
void LanSocket::send(sockaddr_in to, unsigned interface_index, std::string_view datagram) {
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(in_pktinfo))] = {};
  iovec bytes{const_cast<char*>(datagram.data()), datagram.size()};
  msghdr message{};
  message.msg_name = &to;
  message.msg_namelen = sizeof to;
  message.msg_iov = &bytes;
  message.msg_iovlen = 1;
  if (interface_index != 0) {
    message.msg_control = control;
    message.msg_controllen = sizeof control;
    cmsghdr* header = CMSG_FIRSTHDR(&message);
    header->cmsg_level = IPPROTO_IP;
    header->cmsg_type = IP_PKTINFO;
    header->cmsg_len = CMSG_LEN(sizeof(in_pktinfo));
    in_pktinfo info{};
    info.ipi_ifindex = static_cast<int>(interface_index);
    std::memcpy(CMSG_DATA(header), &info, sizeof info);
  }
  (void)::sendmsg(fd(), &message, MSG_DONTWAIT | MSG_NOSIGNAL);
}

void LanSocket::join(const in_addr& group, const Interface& on) {
  ip_mreqn request{};
  request.imr_multiaddr = group;
  request.imr_ifindex = static_cast<int>(on.index);
  setsockopt(fd(), IPPROTO_IP, IP_ADD_MEMBERSHIP, &request, sizeof request);
}

}  // namespace es::transport
