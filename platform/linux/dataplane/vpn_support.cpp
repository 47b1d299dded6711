#include "platform/linux/dataplane/vpn_support.h"

#include <net/if.h>
#include <netinet/in.h>

#include "platform/linux/dataplane/namespace.h"
#include "platform/linux/dataplane/netlink/route.h"
#include "platform/linux/dataplane/nftables/nftables.h"

namespace es::dataplane {

namespace {

Status add_subnet_routes(const std::vector<NetworkAddress>& addresses) {
  const auto device = static_cast<int>(if_nametoindex("eth0"));
  std::vector<Message> messages;
  for (const NetworkAddress& one : addresses) {
    const Subnet subnet =
        is_shared(one) ? Subnet::around(one.address, one.prefix_bits) : Subnet{one.address, 32};
    messages.push_back(add_shadowed_route(device, subnet));
  }
  return change_routes(std::move(messages), "cannot add the subnet routes of the task");
}

// UDP is left alone, because most of its servers reply from the default source address.
Status redirect_ingress(uint32_t ingress, uint32_t first) {
  constexpr int32_t kAfterOwnDnat = -90;  // The task's own rules of iptables have -100.
  const std::string chain = "published";
  std::vector<Message> messages;
  messages.push_back(
      nft::new_chain(Family::kIpv4, chain, {"nat", nft::Hook::kPreRouting, kAfterOwnDnat}));
  nft::Rule rule(Family::kIpv4, chain);
  messages.push_back(
      rule.daddr(Subnet{ingress, 32}).l4proto(IPPROTO_TCP).dnat(IpAddress(first)).take());
  NetlinkSocket socket(NETLINK_NETFILTER);
  return nft::commit(socket, std::move(messages),
                     "cannot redirect the published ports of the task");
}

}  // namespace

Status prepare_for_vpn(const std::string& namespace_path,
                       const std::vector<NetworkAddress>& addresses) {
  ES_TRY(const NetworkNamespace netns, NetworkNamespace::open(namespace_path));
  return netns.run([&]() -> Status {
    ES_CHECK(add_subnet_routes(addresses));
    if (addresses.size() == 1 || is_shared(addresses.back())) return {};
    return redirect_ingress(addresses.back().address, addresses.front().address);
  });
}

}  // namespace es::dataplane
