#include "platform/linux/dataplane/netlink/wireguard.h"

#include <arpa/inet.h>
#include <linux/genetlink.h>
#include <linux/wireguard.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace es::dataplane {

namespace {

// The list of allowed IPs is one netlink attribute, which must stay below 64 KiB.
constexpr size_t kMaxAllowedIpsPerMessage = 1'000;

void add_address(Message& message, const IpAddress& address) {
  message.add_nested(0, [&] {
    message.add_number(WGALLOWEDIP_A_FAMILY, static_cast<uint16_t>(address.family));
    message.add(WGALLOWEDIP_A_IPADDR, address.bytes());
    message.add_number(WGALLOWEDIP_A_CIDR_MASK, address.bits());
  });
}

}  // namespace

Result<WireGuard> WireGuard::open(std::string device) {
  NetlinkSocket socket(NETLINK_GENERIC);
  Message request(GENL_ID_CTRL, 0, genlmsghdr{CTRL_CMD_GETFAMILY, 1, 0});
  request.add_text(CTRL_ATTR_FAMILY_NAME, WG_GENL_NAME);
  ES_TRY(const std::string reply, socket.list(std::move(request)));
  const uint16_t family = generic_family_id(reply);
  if (family == 0) return not_found("the kernel has no WireGuard");
  return WireGuard(std::move(device), std::move(socket), family);
}

Message WireGuard::message(uint8_t command, uint16_t flags) const {
  Message message(family_, flags, genlmsghdr{command, WG_GENL_VERSION, 0});
  message.add_text(WGDEVICE_A_IFNAME, device_);
  return message;
}

Status WireGuard::set_key(std::string_view private_key, uint16_t port) {
  Message change = message(WG_CMD_SET_DEVICE);
  change.add(WGDEVICE_A_PRIVATE_KEY, private_key);
  change.add_number(WGDEVICE_A_LISTEN_PORT, port);
  return socket_.request(std::move(change), "cannot set up the encryption between nodes");
}

template <class Fill>
Status WireGuard::change_peer(std::string_view key, uint32_t flags, Fill fill) {
  Message change = message(WG_CMD_SET_DEVICE);
  change.add_nested(WGDEVICE_A_PEERS, [&] {
    change.add_nested(0, [&] {
      change.add(WGPEER_A_PUBLIC_KEY, key);
      change.add_number(WGPEER_A_FLAGS, flags);
      fill(change);
    });
  });
  return socket_.request(std::move(change), "cannot change the encryption between nodes");
}

Status WireGuard::put(const WireGuardPeer& peer) {
  const sockaddr_in node{AF_INET, htons(peer.port), {htonl(peer.ip)}, {}};
  const std::vector<IpAddress> addresses(peer.addresses.begin(), peer.addresses.end());
  size_t next = 0;
  do {
    const size_t end = std::min(next + kMaxAllowedIpsPerMessage, addresses.size());
    const uint32_t flags = next == 0 ? uint32_t{WGPEER_F_REPLACE_ALLOWEDIPS} : 0;
    ES_CHECK(change_peer(peer.key, flags, [&](Message& change) {
      change.add(WGPEER_A_ENDPOINT, {reinterpret_cast<const char*>(&node), sizeof node});
      change.add_nested(WGPEER_A_ALLOWEDIPS, [&] {
        for (; next < end; ++next) add_address(change, addresses[next]);
      });
    }));
  } while (next < addresses.size());
  return {};
}

Status WireGuard::remove(std::string_view key) {
  return change_peer(key, WGPEER_F_REMOVE_ME, [](Message&) {});
}

Result<WireGuardKeys> WireGuard::keys() {
  ES_TRY(const std::string reply, socket_.list(message(WG_CMD_GET_DEVICE, NLM_F_DUMP)));
  return wireguard_keys(reply);
}

}  // namespace es::dataplane
