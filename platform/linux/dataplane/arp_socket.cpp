#include "platform/linux/dataplane/arp_socket.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <net/if.h>
#include <netpacket/packet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <utility>

#include "core/base/big_endian.h"
#include "core/base/text.h"
#include "platform/linux/dataplane/host_addresses.h"
#include "platform/linux/dataplane/names.h"
#include "platform/linux/os/os_error.h"

namespace es::dataplane {

namespace {

using InterfaceList = std::unique_ptr<ifaddrs, void (*)(ifaddrs*)>;

// Null after an error.
InterfaceList list_interfaces() {
  ifaddrs* list = nullptr;
  return {getifaddrs(&list) == 0 ? list : nullptr, freeifaddrs};
}

// 0 unless the address is one of IPv4.
uint32_t ipv4_in(const sockaddr* address) {
  if (address == nullptr || address->sa_family != AF_INET) return 0;
  sockaddr_in found{};
  std::memcpy(&found, address, sizeof found);
  return ntohl(found.sin_addr.s_addr);
}

// 0 unless the address is one of Ethernet.
uint64_t mac_in(const sockaddr* address) {
  if (address == nullptr || address->sa_family != AF_PACKET) return 0;
  sockaddr_ll found{};
  std::memcpy(&found, address, sizeof found);
  if (found.sll_halen != ETH_ALEN) return 0;
  return read_big_endian({reinterpret_cast<const char*>(found.sll_addr), ETH_ALEN});
}

std::vector<uint64_t> macs_of_host() {
  std::vector<uint64_t> macs;
  const InterfaceList list = list_interfaces();
  for (const ifaddrs* one = list.get(); one != nullptr; one = one->ifa_next) {
    const uint64_t mac = mac_in(one->ifa_addr);
    if (mac != 0 && !is_for_tasks(one->ifa_name)) macs.push_back(mac);
  }
  return macs;
}

sockaddr_ll arp_broadcast_address(int index) {
  sockaddr_ll address{};
  address.sll_family = AF_PACKET;
  address.sll_protocol = htons(ETH_P_ARP);
  address.sll_ifindex = index;
  address.sll_halen = ETH_ALEN;
  std::memset(address.sll_addr, 0xff, ETH_ALEN);
  return address;
}

// Passes the packets from `ip` and from `senders`, and the probes for `ip`. The other ARP packets of
// the LAN must not wake the daemon. Returns false after an error.
bool set_arp_filter(const os::FileHandle& socket, uint32_t ip, const Subnet& senders) {
  std::array<sock_filter, 9> program{{{BPF_LD | BPF_W | BPF_ABS, 0, 0, kArpSenderIpOffset},
                                      {BPF_JMP | BPF_JGE | BPF_K, 0, 1, senders.address},
                                      {BPF_JMP | BPF_JGT | BPF_K, 0, 4, senders.last()},
                                      {BPF_JMP | BPF_JEQ | BPF_K, 3, 0, ip},
                                      {BPF_JMP | BPF_JEQ | BPF_K, 0, 3, 0},
                                      {BPF_LD | BPF_W | BPF_ABS, 0, 0, kArpTargetIpOffset},
                                      {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, ip},
                                      {BPF_RET | BPF_K, 0, 0, kArpPacketBytes},
                                      {BPF_RET | BPF_K, 0, 0, 0}}};
  const sock_fprog filter{static_cast<unsigned short>(program.size()), program.data()};
  return setsockopt(socket.get(), SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) == 0;
}

// The kernel and udev begin the names of Wi-Fi devices with "wl". Sysfs also knows a renamed one.
bool is_wifi_device(const std::string& name) {
  return name.starts_with("wl") ||
         access(("/sys/class/net/" + name + "/phy80211").c_str(), F_OK) == 0;
}

}  // namespace

Result<ArpInterface> arp_interface_for(uint32_t ip) {
  const InterfaceList list = list_interfaces();
  if (!list) return os::os_error("cannot list the network interfaces");
  // A link that gets no lease, while another in its subnet does, may lead nowhere.
  const auto rank = [](const ArpInterface& one) {
    return std::pair(is_kept_address(one.own_ip), one.is_wireless);
  };
  ArpInterface found;
  for (const ifaddrs* one = list.get(); one != nullptr; one = one->ifa_next) {
    const uint32_t own = ipv4_in(one->ifa_addr);
    if (own == 0 || is_floating_label(one->ifa_name)) continue;
    const std::string name(cut_at(one->ifa_name, ':').first);
    if (own == ip)
      return conflict("the floating address " + ipv4_text(ip) + " is in use on " + name +
                      " of this node; choose a free address");
    const auto bits = static_cast<uint32_t>(std::popcount(ipv4_in(one->ifa_netmask)));
    const Subnet subnet = Subnet::around(own, bits);
    const bool is_usable = (one->ifa_flags & IFF_RUNNING) != 0 && !is_for_tasks(name) &&
                           (one->ifa_flags & (IFF_NOARP | IFF_LOOPBACK | IFF_POINTOPOINT)) == 0;
    if (!is_usable || !subnet.contains(ip)) continue;
    const ArpInterface candidate{name, 0, 0, own, subnet, is_wifi_device(name)};
    if (found.own_ip == 0 || rank(candidate) < rank(found)) found = candidate;
  }
  for (const ifaddrs* one = list.get(); one != nullptr; one = one->ifa_next) {
    if (found.mac == 0 && found.name == one->ifa_name) found.mac = mac_in(one->ifa_addr);
  }
  if (found.mac != 0) found.index = static_cast<int>(if_nametoindex(found.name.c_str()));
  return found.index == 0 ? ArpInterface() : found;
}

Result<std::unique_ptr<ArpSocket>> ArpSocket::open(loop::Loop& loop, const ArpInterface& interface,
                                                   uint32_t ip, Receiver receiver) {
  const sockaddr_ll address = arp_broadcast_address(interface.index);
  // With protocol 0, it receives nothing until it has its filter and is bound.
  os::FileHandle socket(::socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!socket || !set_arp_filter(socket, ip, {ip, 32}) ||
      bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return os::os_error("cannot open a socket for ARP on " + interface.name);
  return std::unique_ptr<ArpSocket>(
      new ArpSocket(loop, std::move(socket), interface, ip, std::move(receiver)));
}

ArpSocket::ArpSocket(loop::Loop& loop, os::FileHandle socket, const ArpInterface& interface,
                     uint32_t ip, Receiver receiver)
    : index_(interface.index),
      mac_(interface.mac),
      ip_(ip),
      own_macs_(macs_of_host()),
      receiver_(std::move(receiver)),
      readable_(loop, std::move(socket), [this] { read(); }) {}

void ArpSocket::broadcast(ArpPacket packet) const {
  packet.sender_mac = mac_;
  const std::string bytes = encode_arp(packet);
  const sockaddr_ll address = arp_broadcast_address(index_);
  ::sendto(readable_.file().get(), bytes.data(), bytes.size(), 0,
           reinterpret_cast<const sockaddr*>(&address), sizeof address);
}

void ArpSocket::receive_next_from(const Subnet& senders) {
  if (set_arp_filter(readable_.file(), ip_, senders)) awaited_senders_ = senders;
}

// One packet in each turn of the loop, so that a flood starves nothing else.
void ArpSocket::read() {
  std::array<char, kArpPacketBytes> bytes;
  sockaddr_ll from{};
  socklen_t from_size = sizeof from;
  const ssize_t size = ::recvfrom(readable_.file().get(), bytes.data(), bytes.size(), 0,
                                  reinterpret_cast<sockaddr*>(&from), &from_size);
  // The kernel also passes on the frames of other VLANs, as those of another host.
  if (size < 0 || from.sll_pkttype == PACKET_OTHERHOST) return;
  const auto packet = parse_arp({bytes.data(), static_cast<size_t>(size)});
  if (!packet || std::ranges::count(own_macs_, packet->sender_mac) > 0) return;
  const bool is_awaited = awaited_senders_ && awaited_senders_->contains(packet->sender_ip);
  if (is_awaited && set_arp_filter(readable_.file(), ip_, {ip_, 32})) awaited_senders_.reset();
  const Receiver receiver = receiver_;
  receiver(*packet);
}

}  // namespace es::dataplane
