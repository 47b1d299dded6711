#include "platform/linux/transport/probes.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <array>

#include "core/base/big_endian.h"
#include "core/model/arp.h"
#include "core/model/ipv4.h"
#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/transport/interfaces.h"
#include "platform/linux/transport/native_address.h"

namespace es::transport {

namespace {

// PROBE_NUM of RFC 5227 §1.1. Its interval of 1 to 2 s is shortened, because a user is waiting.
constexpr int kArpProbes = 3;
constexpr Duration kArpProbeInterval = milliseconds(300);

// After the deadline, it still reports what has happened.
bool is_ready_by(int socket, short events, Instant deadline) {
  pollfd wanted{socket, events, 0};
  return poll(&wanted, 1,
              static_cast<int>(std::max<int64_t>((deadline - os::steady_now()).ms(), 0))) > 0;
}

Result<os::FileHandle> start_connect(const SocketAddress& address) {
  ES_TRY(const sockaddr_storage native, to_native(address));
  os::FileHandle tcp(socket(native.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (connect(tcp.get(), reinterpret_cast<const sockaddr*>(&native), sizeof native) != 0 &&
      errno != EINPROGRESS)
    return os::os_error(address.to_string());
  return tcp;
}

Status finish_connect(const Result<os::FileHandle>& tcp, const SocketAddress& address,
                      Instant deadline) {
  if (!tcp.ok()) return tcp.error();
  if (!is_ready_by(tcp->get(), POLLOUT, deadline))
    return Error{Errc::kTimeout, address.to_string() + ": no answer"};
  int code = 0;
  socklen_t size = sizeof code;
  getsockopt(tcp->get(), SOL_SOCKET, SO_ERROR, &code, &size);
  return code == 0 ? Status() : os::os_error(address.to_string(), code);
}

uint64_t mac_of_interface(int socket, const std::string& name) {
  ifreq request{};
  name.copy(request.ifr_name, sizeof request.ifr_name - 1);
  if (ioctl(socket, SIOCGIFHWADDR, &request) != 0) return 0;
  return read_big_endian({request.ifr_hwaddr.sa_data, ETH_ALEN});
}

// The sender's address is 0, so that the probe changes the ARP cache of no other machine.
void send_arp_probe(int socket, const Interface& interface, uint64_t own) {
  const std::string probe =
      encode_arp({.sender_mac = own, .target_ip = ntohl(interface.address.s_addr)});
  const sockaddr_ll broadcast{AF_PACKET, htons(ETH_P_ARP), static_cast<int>(interface.index),   0,
                              0,         ETH_ALEN,         {0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};
  sendto(socket, probe.data(), probe.size(), 0, reinterpret_cast<const sockaddr*>(&broadcast),
         sizeof broadcast);
}

}  // namespace

Status try_to_bind(const SocketAddress& address, int type) {
  ES_TRY(const sockaddr_storage native, to_native(address));
  const os::FileHandle tried(socket(native.ss_family, type | SOCK_CLOEXEC, 0));
  if (!tried) return os::os_error("cannot create a socket");
  const int on = 1;  // as libuv does; otherwise, connections that have ended would be in the way
  if (type == SOCK_STREAM) setsockopt(tried.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (bind(tried.get(), reinterpret_cast<const sockaddr*>(&native), sizeof native) == 0) return {};
  return os::os_error("cannot listen on " + address.to_string());
}

std::string source_ip_for(const SocketAddress& peer) {
  const auto native = to_native(peer);
  if (!native.ok()) return {};
  const os::FileHandle udp(socket(native->ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  sockaddr_storage source{};
  socklen_t size = sizeof source;
  if (connect(udp.get(), reinterpret_cast<const sockaddr*>(&*native), sizeof source) != 0 ||
      getsockname(udp.get(), reinterpret_cast<sockaddr*>(&source), &size) != 0)
    return {};
  return from_native(reinterpret_cast<const sockaddr*>(&source)).ip;
}

std::vector<Status> try_to_connect(const std::vector<SocketAddress>& addresses, Duration timeout) {
  std::vector<Result<os::FileHandle>> sockets;
  for (const SocketAddress& address : addresses) sockets.push_back(start_connect(address));
  const Instant deadline = os::steady_now() + timeout;
  std::vector<Status> outcomes;
  for (size_t i = 0; i < sockets.size(); ++i)
    outcomes.push_back(finish_connect(sockets[i], addresses[i], deadline));
  return outcomes;
}

Result<std::vector<AddressConflict>> find_address_conflicts() {
  const os::FileHandle arp(socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, htons(ETH_P_ARP)));
  if (!arp) return os::os_error("cannot send ARP probes");
  const std::vector<Interface> interfaces = lan_interfaces();
  // A board with a cable and Wi-Fi replies to its own probes.
  std::vector<uint64_t> own;
  for (const Interface& one : interfaces) own.push_back(mac_of_interface(arp.get(), one.name));
  std::vector<AddressConflict> conflicts;
  for (int round = 0; round < kArpProbes && conflicts.empty(); ++round) {
    for (size_t i = 0; i < interfaces.size(); ++i) send_arp_probe(arp.get(), interfaces[i], own[i]);
    const Instant deadline = os::steady_now() + kArpProbeInterval;
    while (os::steady_now() < deadline && is_ready_by(arp.get(), POLLIN, deadline)) {
      std::array<char, kArpPacketBytes> bytes;
      if (recv(arp.get(), bytes.data(), bytes.size(), MSG_DONTWAIT) != std::ssize(bytes)) continue;
      const auto packet = parse_arp({bytes.data(), bytes.size()});
      if (!packet || std::ranges::count(own, packet->sender_mac) != 0) continue;
      const std::string ip = ipv4_text(packet->sender_ip);
      for (const Interface& one : interfaces) {
        if (ntohl(one.address.s_addr) == packet->sender_ip &&
            std::ranges::count(conflicts, ip, &AddressConflict::ip) == 0)
          conflicts.push_back({ip, mac_text(packet->sender_mac)});
      }
    }
  }
  return conflicts;
}

}  // namespace es::transport
