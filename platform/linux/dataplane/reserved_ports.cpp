#include "platform/linux/dataplane/reserved_ports.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <utility>

#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/process.h"

namespace es::dataplane {

namespace {

// Of /proc/net/tcp and the like: about 28,000 sockets at 150 bytes a line. The rest is ignored.
constexpr size_t kMaxTableBytes = 4 << 20;

bool bind_to(int socket, const auto& address) {
  return bind(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
}

// One for each family of this kernel; none if another program has the port.
std::vector<os::FileHandle> bound_sockets(const PortKey& port) {
  std::vector<os::FileHandle> sockets;
  const int type = port.first == PortProtocol::kTcp ? SOCK_STREAM : SOCK_DGRAM;
  for (const int family : {AF_INET, AF_INET6}) {
    os::FileHandle socket(::socket(family, type | SOCK_CLOEXEC, 0));
    if (!socket && errno == EAFNOSUPPORT) continue;
    const sockaddr_in ipv4{AF_INET, htons(static_cast<uint16_t>(port.second)), {INADDR_ANY}, {}};
    const sockaddr_in6 ipv6{AF_INET6, ipv4.sin_port, 0, in6addr_any, 0};
    const int yes = 1;
    if (family == AF_INET6) setsockopt(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, &yes, sizeof yes);
    if (!(family == AF_INET ? bind_to(socket.get(), ipv4) : bind_to(socket.get(), ipv6))) return {};
    sockets.push_back(std::move(socket));
  }
  return sockets;
}

// 127.0.0.0/8 and ::1, in the order of bytes that the kernel prints.
bool is_loopback(std::string_view address) {
  return (address.size() == 8 && address.ends_with("7F")) ||
         address == "00000000000000000000000001000000" ||
         (address.starts_with("0000000000000000FFFF0000") && address.ends_with("7F"));
}

}  // namespace

Availability availability_in(std::string_view table, const PortKey& port) {
  Availability found = Availability::kFree;
  for (const std::string_view line : split_nonempty(table, '\n')) {
    // "   0: 3500007F:0035 00000000:0000 0A …": the local address and port, the remote ones, the
    // state
    const size_t start = line.find(": ");
    const size_t colon = start == line.npos ? line.npos : line.find(':', start + 2);
    const size_t state = colon == line.npos ? line.npos : line.find(' ', colon + 6);
    if (state == line.npos) continue;
    const auto number = leading_number<uint32_t>(line.substr(colon + 1, 4), 16);
    const bool listens = port.first == PortProtocol::kUdp || line.substr(state + 1, 2) == "0A";
    if (number != port.second || !listens) continue;
    if (!is_loopback(line.substr(start + 2, colon - start - 2))) return Availability::kTaken;
    found = Availability::kNotAtLocalhost;
  }
  return found;
}

// A socket that is connected to itself matches no datagram of others. It then reserves the port only
// against programs that bind all addresses, so it is disconnected when it need not refuse.
void ReservedPorts::set_backends(const PortKey& port, bool has_ipv4, bool has_ipv6) const {
  const auto found = sockets_.find(port);
  if (port.first != PortProtocol::kUdp || found == sockets_.end()) return;
  for (const os::FileHandle& socket : found->second) {
    sockaddr_storage address{};
    auto* const own = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = sizeof address;
    getsockname(socket.get(), own, &size);  // to connect(2), the wildcard means this host
    if (address.ss_family == AF_INET ? has_ipv4 : has_ipv6) address.ss_family = AF_UNSPEC;
    static_cast<void>(connect(socket.get(), own, size));
  }
}

Availability ReservedPorts::reserve(const PortKey& port) {
  if (sockets_.contains(port)) return Availability::kFree;
  std::vector<os::FileHandle> sockets = bound_sockets(port);
  if (!sockets.empty()) {
    // Half of the descriptors are for other things. More ports are published without a reservation.
    if (sockets_.size() * sockets.size() < os::descriptor_limit() / 2)
      sockets_.emplace(port, std::move(sockets));
    return Availability::kFree;
  }
  // bind() also fails for connections in TIME_WAIT, so look for a real listener.
  const std::string table =
      std::string("/proc/net/") + (port.first == PortProtocol::kTcp ? "tcp" : "udp");
  Availability found = Availability::kFree;
  for (const std::string& path : {table, table + "6"}) {
    const auto text = os::read_small_file(path, kMaxTableBytes);
    if (text.ok()) found = std::max(found, availability_in(*text, port));
  }
  return found;
}

}  // namespace es::dataplane
