#include "platform/linux/dns/name_server.h"

#include <arpa/inet.h>
#include <sys/socket.h>

#include "platform/linux/dns/task_resolver.h"
#include "platform/linux/os/os_error.h"

namespace es::dns {

namespace {

Result<os::FileHandle> bound_socket(int type) {
  os::FileHandle socket(::socket(AF_INET, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const sockaddr_in address{AF_INET, htons(kServerPort), {inet_addr(kServerAddress)}, {}};
  // Connections to an earlier daemon may still be closing.
  const int on = 1;
  if (socket && setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
      bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
    return socket;
  return os::os_error("cannot open the name server of a task");
}

bool has_server_port(const os::FileHandle& socket) {
  sockaddr_in address{};
  socklen_t size = sizeof address;
  return getsockname(socket.get(), reinterpret_cast<sockaddr*>(&address), &size) == 0 &&
         address.sin_family == AF_INET && address.sin_port == htons(kServerPort);
}

}  // namespace

Result<Sockets> Sockets::open(os::FileHandle inherited) {
  Sockets sockets{std::move(inherited), {}};
  if (!has_server_port(sockets.udp)) {
    ES_TRY(sockets.udp, bound_socket(SOCK_DGRAM));
  }
  ES_TRY(sockets.tcp, bound_socket(SOCK_STREAM));
  return sockets;
}

NameServer::NameServer(loop::Loop& loop, UpstreamOf upstream)
    : loop_(loop), upstream_(std::move(upstream)) {}
NameServer::~NameServer() = default;

void NameServer::serve(TaskId task, Sockets sockets) {
  tasks_[task] = std::make_unique<TaskResolver>(
      Context{loop_, names_, cache_, counters_, upstream_, relay_token_, task}, std::move(sockets));
}

int NameServer::datagram_socket(TaskId task) const {
  const auto resolver = tasks_.find(task);
  return resolver == tasks_.end() ? -1 : resolver->second->datagram_socket();
}

void NameServer::stop_serving(TaskId task) { tasks_.erase(task); }

}  // namespace es::dns
