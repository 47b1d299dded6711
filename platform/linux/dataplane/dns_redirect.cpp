#include "platform/linux/dataplane/dns_redirect.h"

#include <netinet/in.h>

#include <vector>

#include "platform/linux/dataplane/nftables/nftables.h"
#include "platform/linux/dns/name_server.h"

namespace es::dataplane {

Status redirect_dns_port() {
  constexpr uint16_t kDnsPort = 53;
  const std::string chain = "names";
  const Subnet server{*parse_ipv4(dns::kServerAddress), 32};
  std::vector<Message> messages;
  messages.push_back(nft::new_table(Family::kIpv4));
  messages.push_back(
      nft::new_chain(Family::kIpv4, chain, {"filter", nft::Hook::kOutput, nft::kRawPriority}));
  for (const uint8_t protocol : {IPPROTO_UDP, IPPROTO_TCP}) {
    nft::Rule query = nft::Rule(Family::kIpv4, chain).daddr(server).l4proto(protocol);
    messages.push_back(query.dport(kDnsPort).dport_set(dns::kServerPort).notrack().take());
    nft::Rule response = nft::Rule(Family::kIpv4, chain).saddr(server).l4proto(protocol);
    messages.push_back(response.sport(dns::kServerPort).sport_set(kDnsPort).notrack().take());
  }
  NetlinkSocket socket(NETLINK_NETFILTER);
  return nft::commit(socket, std::move(messages), "cannot redirect DNS queries of the task");
}

}  // namespace es::dataplane
