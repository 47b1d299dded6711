#include "platform/linux/transport/segment_size.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

namespace es::transport {

void use_small_segments(const loop::Handle<uv_tcp_t>& tcp, int family) {
  const int fd = ::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return;
  ::setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &kSmallSegmentBytes, sizeof kSmallSegmentBytes);
  if (uv_tcp_open(tcp.get(), fd) != 0) ::close(fd);
}

}  // namespace es::transport
