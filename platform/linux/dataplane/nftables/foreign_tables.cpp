#include "platform/linux/dataplane/nftables/foreign_tables.h"

#include <algorithm>
#include <functional>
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

using ChainTest = std::function<bool(const TableRules&, const BaseChain&)>;

std::vector<ForeignTable> tables_that_drop(uint32_t hook, const ChainTest& lets_pass) {
  NetlinkSocket socket(NETLINK_NETFILTER);
  std::vector<ForeignTable> tables;
  for (const BaseChain& chain :
       chains_at_hook(socket.list(list_request(NFT_MSG_GETCHAIN, AF_UNSPEC)).value_or(""), hook)) {
    const std::string family = family_name(chain.family);
    const std::string name = family + " " + chain.table;
    const bool is_listed = !tables.empty() && tables.back().name == name;
    if (family.empty() || chain.table == kTable || is_listed || !drops(socket, chain)) continue;
    Message request = list_request(NFT_MSG_GETRULE, chain.family);
    request.add_text(NFTA_RULE_TABLE, chain.table);
    const std::string dump = socket.list(std::move(request)).value_or("");
    const TableRules rules(dump);
    if (lets_pass(rules, chain)) continue;
    // A disabled ufw leaves its first chains behind, but not these.
    tables.push_back({name, rules.uses_chain("DOCKER-USER"),
                      rules.uses_chain("ufw-user-input") || rules.uses_chain("ufw6-user-input"),
                      chain.table == "firewalld"});
  }
  return tables;
}

}  // namespace

std::vector<Packet> packets_of_tasks() {
  const std::string task = std::string(kTaskDevicePrefix) + "0";
  return {{task, ""},
          {task, task},
          {task, kOverlayDevice},
          {kOverlayDevice, task},
          {kEncryptedDevice, task},
          {"", task, true},
          {"", kOverlayDevice, true}};
}

std::vector<ForeignTable> tables_that_drop_forwarded() {
  return tables_that_drop(NF_INET_FORWARD, [](const TableRules& rules, const BaseChain& chain) {
    return std::ranges::all_of(packets_of_tasks(),
                               [&](const Packet& one) { return rules.accepts(chain, one); });
  });
}

std::string forwarding_warning(const ForeignTable& table) {
  return "the firewall table " + table.name + " drops forwarded packets; " +
         (table.is_ipv6() ? "IPv6 " : "") +
         "connections of tasks fail unless its rules accept the devices " + kTaskDevicePrefix +
         "* and " + kOverlayDevice + "*";
}

std::vector<std::string> forwarding_warnings() {
  std::vector<std::string> sentences;
  for (const ForeignTable& table : tables_that_drop_forwarded())
    sentences.push_back(forwarding_warning(table));
  return sentences;
}

std::vector<ForeignTable> tables_that_drop_incoming(const std::vector<Packet>& packets) {
  return tables_that_drop(NF_INET_LOCAL_IN, [&](const TableRules& rules, const BaseChain& chain) {
    return chain.family == NFPROTO_IPV6 || std::ranges::any_of(packets, [&](const Packet& one) {
             return rules.accepts(chain, one);
           });
  });
}

}  // namespace es::dataplane
