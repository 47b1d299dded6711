#include "platform/linux/dataplane/nftables/foreign_tables.h"

#include <utility>

#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/netlink/kernel_messages.h"
#include "platform/linux/dataplane/nftables/nft_message.h"

namespace es::dataplane {

namespace {

// As in nft(8); empty if its tables do not see our packets.
std::string family_name(uint8_t family) {
  if (family == NFPROTO_INET) return "inet";
  if (family == NFPROTO_IPV6) return "ip6";
  return family == NFPROTO_IPV4 ? "ip" : "";
}

Message list_request(uint16_t type, uint8_t family) {
  return Message(NFNL_SUBSYS_NFTABLES << 8 | type, NLM_F_DUMP, nfgenmsg{family, NFNETLINK_V0, 0});
}

bool drops(NetlinkSocket& socket, const BaseChain& chain) {
  if (chain.drops_by_policy) return true;
  Message request = list_request(NFT_MSG_GETRULE, chain.family);
  request.add_text(NFTA_RULE_TABLE, chain.table);
  request.add_text(NFTA_RULE_CHAIN, chain.name);
  return has_rule_that_drops_all(socket.list(std::move(request)).value_or(""));
}

std::set<std::string> tables_that_drop(uint32_t hook) {
  NetlinkSocket socket(NETLINK_NETFILTER);
  std::set<std::string> tables;
  for (const BaseChain& chain :
       chains_at_hook(socket.list(list_request(NFT_MSG_GETCHAIN, AF_UNSPEC)).value_or(""), hook)) {
    const std::string family = family_name(chain.family);
    if (!family.empty() && chain.table != kTable && drops(socket, chain))
      tables.insert(family + " " + chain.table);
  }
  return tables;
}

}  // namespace

std::vector<std::string> forwarding_warnings() {
  std::vector<std::string> sentences;
  for (const std::string& table : tables_that_drop(NF_INET_FORWARD))
    sentences.push_back("the firewall table " + table + " drops forwarded packets; " +
                        (table.starts_with("ip6") ? "IPv6 " : "") +
                        "connections of tasks fail unless its rules accept the devices " +
                        kTaskDevicePrefix + "* and " + kOverlayDevice);
  return sentences;
}

std::set<std::string> tables_that_drop_incoming() { return tables_that_drop(NF_INET_LOCAL_IN); }

}  // namespace es::dataplane
