#include "platform/linux/dataplane/name_port.h"

#include <netinet/in.h>

#include <vector>

#include "platform/linux/dns/name_server.h"
#include "platform/linux/dataplane/firewall.h"
#include "platform/linux/dataplane/nftables/nftables.h"

namespace es::dataplane {

Status redirect_name_port() {
  constexpr uint16_t kNamePort = 53;
  const std::string chain = "names";
  const Subnet server{*parse_ipv4(dns::kServerAddress), 32};
  std::vector<Message> messages;
  messages.push_back(nft::new_table(Family::kIpv4));
  messages.push_back(
      nft::new_chain(Family::kIpv4, chain, {"filter", nft::Hook::kOutput, nft::kBeforeTracking}));
  for (const uint8_t protocol : {IPPROTO_UDP, IPPROTO_TCP}) {
    messages.push_back(std::move(nft::Rule(Family::kIpv4, chain)
                                     .to_range(server)
                                     .of_protocol(protocol)
                                     .to_port(kNamePort)
                                     .set_destination_port(dns::kServerPort)
                                     .untracked())
                           .take());
    messages.push_back(std::move(nft::Rule(Family::kIpv4, chain)
                                     .from_range(server)
                                     .of_protocol(protocol)
                                     .from_port(dns::kServerPort)
                                     .set_source_port(kNamePort)
                                     .untracked())
                           .take());
  }
  NetlinkSocket socket(NETLINK_NETFILTER);
  return nft::commit(socket, std::move(messages), "cannot redirect DNS queries of the task");
}

}  // namespace es::dataplane
