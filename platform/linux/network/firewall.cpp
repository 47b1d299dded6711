#include "platform/linux/network/firewall.h"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <list>
#include <string>
#include <utility>

#include "platform/linux/network/balancer.h"
#include "platform/linux/network/kernel_messages.h"
#include "platform/linux/network/nft_message.h"
#include "platform/linux/network/nft_set.h"
#include "platform/linux/network/nftables.h"
#include "platform/linux/network/return_path.h"

namespace es::network {

namespace {

// nft(8), "Standard priority names"
constexpr int32_t kDestinationNatPriority = -100;
constexpr int32_t kFilterPriority = 0;
constexpr int32_t kSourceNatPriority = 100;

// The connection was opened by a task. The chain that changes its source address does not know the
// device that it came from.
constexpr uint32_t kFromTask = 1u << 16;

constexpr IpRange kLoopbackRange = Subnet{127u << 24, 8};
constexpr IpRange kIpv6Loopback(0);  // also has some addresses that nobody uses

constexpr const char* kNodes = "nodes";  // nft::kAddresses

// The rules of a chain that the kernel calls at a hook.
struct Chain {
  Family family;
  std::string name;
  nft::Hook hook;
  std::vector<Message> rules;

  nft::Rule rule() const { return nft::Rule(family, name); }
  void add(nft::Rule& rule) { rules.push_back(std::move(rule).take()); }
};

// These chains of our table for one family.
struct Table {
  const Rules& rules;
  Family family;
  std::list<Chain> chains = {};

  Chain& add_chain(const char* name, const nft::Hook& hook) {
    return chains.emplace_back(Chain{family, name, hook, {}});
  }

  std::vector<IpRange> own(const std::set<IpRange>& ranges) const {
    std::vector<IpRange> own;
    std::ranges::copy_if(ranges, std::back_inserter(own),
                         [this](const IpRange& range) { return range.first.family == family; });
    return own;
  }
};

void add_forward(Table& table) {
  Chain& chain = table.add_chain("forward", {"filter", nft::Hook::kForward, kFilterPriority});
  const std::vector<IpRange> networks = table.own(table.rules.networks);
  // It would come from the address of this node, like the packets that other nodes accept.
  chain.add(chain.rule()
                .from_device(kTaskDevicePrefix)
                .to_tunnel(table.rules.data_port, kOverlayNumber)
                .drop());
  // With the zero at its end, the name is not the start of another one.
  const std::string_view plain_tunnel(kOverlayDevice, std::strlen(kOverlayDevice) + 1);
  for (const IpRange& range : table.own(table.rules.encrypted)) {
    chain.add(chain.rule().from_device(plain_tunnel).from_range(range).drop());
    chain.add(chain.rule().to_device(plain_tunnel).to_range(range).drop());
  }
  // Most packets end here, before the rules of each network.
  for (const char* device : {kTaskDevicePrefix, kOverlayDevice})
    chain.add(chain.rule().to_device(device).established().accept());
  // No task has this address any more, or it is the virtual address of a service without a running task.
  // The packet would leave the cluster, perhaps in clear.
  for (const IpRange& range : networks) {
    const auto away = [&] {
      return chain.rule()
          .not_to_device(kTaskDevicePrefix)
          .not_to_device(kOverlayDevice)
          .to_range(range);
    };
    chain.add(away().from_device(kTaskDevicePrefix).reject());
    chain.add(away().drop());
  }
  chain.add(chain.rule().established().accept());
  chain.add(chain.rule().from_device(kConfinedDevicePrefix).has_mark(kPublishedMark).reject());
  chain.add(chain.rule().has_mark(kPublishedMark | kReturnMark).accept());
  for (const IpRange& range : table.own(table.rules.ingress))
    chain.add(chain.rule().from_device(kOverlayDevice).from_range(range).to_range(range).accept());
  // Only from these devices: a stranger could use an address of the network, too.
  for (const char* device : {kTaskDevicePrefix, kOverlayDevice}) {
    for (const IpRange& range : networks)
      chain.add(chain.rule().from_device(device).from_range(range).to_range(range).accept());
  }
  chain.add(chain.rule().from_device(kOverlayDevice).drop());
  chain.add(chain.rule().to_device(kOverlayDevice).drop());
  chain.add(chain.rule().to_device(kTaskDevicePrefix).drop());
  chain.add(chain.rule().from_device(kConfinedDevicePrefix).reject());
  chain.add(chain.rule().from_device(kTaskDevicePrefix).set_mark(kFromTask).accept());
  if (table.rules.only_tasks.contains(table.family)) chain.add(chain.rule().drop());
}

// Anybody on the LAN could otherwise send packets in the name of a task.
void add_input(Table& table) {
  Chain& chain = table.add_chain("input", {"filter", nft::Hook::kInput, kFilterPriority});
  if (table.family == Family::kIpv4) {  // the tunnel uses no other
    chain.add(
        chain.rule().from_any(kNodes).to_tunnel(table.rules.data_port, kOverlayNumber).accept());
    chain.add(chain.rule().to_tunnel(table.rules.data_port, kOverlayNumber).drop());
  }
  // A task without a way out cannot use the programs of its node either.
  chain.add(chain.rule().from_device(kConfinedDevicePrefix).established().accept());
  chain.add(chain.rule().from_device(kConfinedDevicePrefix).reject());
}

// The tunnel uses another source port for each connection in it. Tracked, these would take two thirds of the
// kernel's table of connections, which is small on a board.
void untrack_tunnel(Table& table) {
  if (table.family != Family::kIpv4) return;
  Chain& in =
      table.add_chain("tunnel_in", {"filter", nft::Hook::kPreRouting, nft::kBeforeTracking});
  in.add(in.rule().to_tunnel(table.rules.data_port, kOverlayNumber).untracked());
  Chain& out = table.add_chain("tunnel_out", {"filter", nft::Hook::kOutput, nft::kBeforeTracking});
  out.add(out.rule().to_tunnel(table.rules.data_port, kOverlayNumber).untracked());
}

// Programs of the node reach published ports at 127.0.0.1, so the devices of tasks route this range. Nobody
// else may use it.
void guard_loopback(Chain& guard) {
  for (const char* device : {kTaskDevicePrefix, kOverlayDevice}) {
    guard.add(guard.rule().from_device(device).to_range(kLoopbackRange).drop());
    guard.add(guard.rule().from_device(device).from_range(kLoopbackRange).drop());
  }
}

void add_doors(Table& table) {
  const Family family = table.family;
  const IpRange here = family == Family::kIpv6 ? kIpv6Loopback : kLoopbackRange;
  Chain& inbound =
      table.add_chain("inbound", {"nat", nft::Hook::kPreRouting, kDestinationNatPriority});
  inbound.add(inbound.rule().go_by_destination(kVirtualAddresses));
  inbound.add(inbound.rule().go_by_own_port(kPublishedPorts));
  Chain& from_node =
      table.add_chain("from_node", {"nat", nft::Hook::kOutput, kDestinationNatPriority});
  from_node.add(from_node.rule().not_to_range(here).go_by_own_port(kPublishedPorts));
  from_node.add(from_node.rule().to_range(here).go_by_own_port(kPortsAtLocalhost));
  Chain& guard = table.add_chain("guard", {"filter", nft::Hook::kPreRouting, nft::kBeforeTracking});
  if (family == Family::kIpv4) guard_loopback(guard);
  // A task could otherwise send packets in the name of others. The kernel has a setting for this
  // (rp_filter), which distributions change for all devices.
  guard.add(guard.rule().from_device(kTaskDevicePrefix).has_foreign_source().drop());
}

// Of connections from other nodes. IPv6 addresses of clients are not kept.
void add_return_paths(Table& table) {
  if (table.family == Family::kIpv6 || !table.rules.keeps_sources) return;
  Chain& inbound =
      table.add_chain("return_paths", {"filter", nft::Hook::kPreRouting, nft::kBeforeRouting});
  inbound.add(inbound.rule().from_device(kTaskDevicePrefix).has_mark(kReturnMark).pass_mark());
  // With each packet: a client may go on through another node.
  for (const IpRange& range : table.own(table.rules.ingress)) {
    // Somebody outside has forged the address of a task, and the node where this came in does not know its
    // network.
    for (const IpRange& network : table.own(table.rules.networks)) {
      inbound.add(
          inbound.rule().from_device(kOverlayDevice).from_range(network).to_range(range).drop());
    }
    inbound.add(inbound.rule()
                    .from_device(kOverlayDevice)
                    .to_range(range)
                    .not_from_range(range)
                    .mark_with_sender(kReturnMark));
  }
  // The tunnel's own packets would inherit the mark, and go into the tunnel again.
  Chain& tunnel =
      table.add_chain("tunnel", {"filter", nft::Hook::kPostRouting, nft::kBeforeRouting});
  tunnel.add(
      tunnel.rule().to_device(kOverlayDevice).has_packet_mark(kReturnMark).clear_packet_mark());
}

// A task on another node must not see a client that is on its own node, because its reply would not come
// back here.
void keep_sources(Table& table, Chain& chain) {
  if (table.family == Family::kIpv6 || !table.rules.keeps_sources) return;
  const auto kept = [&] {
    return chain.rule().to_device(kOverlayDevice).has_mark(kKeepsSourceMark);
  };
  chain.add(kept().from_own_address().masquerade());  // other nodes may have it, too
  chain.add(kept().from_any(kNodes).masquerade());
  for (const auto* ranges : {&table.rules.networks, &table.rules.ingress}) {
    for (const IpRange& range : table.own(*ranges))
      chain.add(kept().from_range(range).masquerade());
  }
  chain.add(kept().accept());
}

void add_outbound(Table& table) {
  Chain& chain = table.add_chain("outbound", {"nat", nft::Hook::kPostRouting, kSourceNatPriority});
  chain.add(chain.rule().has_new_destination().of_protocol(IPPROTO_UDP).count(kDatagrams));
  chain.add(chain.rule().has_mark(kFromTask).masquerade());
  const IpRange here = table.family == Family::kIpv6 ? kIpv6Loopback : kLoopbackRange;
  chain.add(chain.rule().from_range(here).has_mark(kPublishedMark).masquerade());
  keep_sources(table, chain);
  // The replies must come back through this node.
  chain.add(chain.rule().to_device(kOverlayDevice).has_mark(kPublishedMark).masquerade());
  // A task would not expect its own address as that of its client. It answers to another address of
  // the same network with the right one of its addresses.
  std::set<IpRange> networks = table.rules.networks;
  networks.insert(table.rules.ingress.begin(), table.rules.ingress.end());
  for (const IpRange& range : table.own(networks)) {
    IpAddress gateway = range.first;
    ++gateway.last;  // no task has it
    chain.add(chain.rule().is_between_any(kEchoes).to_range(range).set_source(gateway));
  }
}

std::list<Chain> chains_for(const Rules& rules, Family family) {
  Table table{rules, family};
  add_forward(table);
  add_input(table);
  untrack_tunnel(table);
  add_doors(table);
  add_outbound(table);
  add_return_paths(table);
  return std::move(table.chains);
}

// Writes only the chains that differ.
void change_chains(std::list<Chain> before, std::list<Chain> after,
                   std::vector<Message>& messages) {
  for (Chain& chain : after) {
    const auto old = std::ranges::find(before, chain.name, &Chain::name);
    if (old == before.end()) {
      messages.push_back(nft::new_chain(chain.family, chain.name, chain.hook));
    } else {
      const bool is_same =
          std::ranges::equal(old->rules, chain.rules, {}, &Message::bytes, &Message::bytes);
      before.erase(old);
      if (is_same) continue;
      messages.push_back(nft::delete_rules(chain.family, chain.name));
    }
    std::ranges::move(chain.rules, std::back_inserter(messages));
  }
  for (const Chain& gone : before) {
    messages.push_back(nft::delete_rules(gone.family, gone.name));
    messages.push_back(nft::delete_chain(gone.family, gone.name));
  }
}

void change_nodes(const std::set<uint32_t>& before, const std::set<uint32_t>& after,
                  std::vector<Message>& messages) {
  const auto put_missing = [&](const std::set<uint32_t>& from, const std::set<uint32_t>& in,
                               nft::Elements elements) {
    bool is_empty = true;
    for (const uint32_t node : from) {
      if (in.contains(node)) continue;
      elements.put(IpAddress(node).bytes());
      is_empty = false;
    }
    if (!is_empty) messages.push_back(std::move(elements).take());
  };
  put_missing(before, after, nft::Elements::remove_from(Family::kIpv4, kNodes));
  put_missing(after, before, nft::Elements::add_to(Family::kIpv4, kNodes));
}

void add_sets(const Rules& rules, Family family, std::vector<Message>& messages) {
  messages.push_back(nft::new_set(family, kVirtualAddresses, nft::kAddressToChain));
  messages.push_back(nft::new_set(family, kPublishedPorts, nft::kPortToChain));
  messages.push_back(nft::new_set(family, kPortsAtLocalhost, nft::kPortToChain));
  messages.push_back(nft::new_set(family, kEchoes, nft::kAddressPairs));
  messages.push_back(nft::new_counter(family, kDatagrams, rules.has_datagrams ? 1 : 0));
  if (family != Family::kIpv4) return;
  messages.push_back(nft::new_set(family, kNodes, nft::kAddresses));
  change_nodes({}, rules.nodes, messages);
}

}  // namespace

void change_firewall(const Rules& before, const Rules& after, std::vector<Message>& messages) {
  ES_ASSERT(before.has_ipv6 == after.has_ipv6);
  change_nodes(before.nodes, after.nodes, messages);
  if (before.has_same_chains(after)) return;
  for (const Family family : kFamilies) {
    if (family == Family::kIpv6 && !after.has_ipv6) break;
    change_chains(chains_for(before, family), chains_for(after, family), messages);
  }
}

std::set<std::string> tables_that_drop_forwarded() {
  NetlinkSocket socket(NETLINK_NETFILTER);
  constexpr uint16_t kListChains = NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETCHAIN;
  return tables_that_drop(
      socket.list({kListChains, NLM_F_DUMP, nfgenmsg{AF_UNSPEC, NFNETLINK_V0, 0}}).value_or(""));
}

Status install_firewall(NetlinkSocket& socket, const Rules& rules, std::vector<Message> doors) {
  std::vector<Message> messages;
  for (const Family family : kFamilies) {
    if (family == Family::kIpv6 && !rules.has_ipv6) break;
    // The first one makes sure that there is something to delete.
    messages.push_back(nft::new_table(family));
    messages.push_back(nft::delete_table(family));
    messages.push_back(nft::new_table(family));
    add_sets(rules, family, messages);
    change_chains({}, chains_for(rules, family), messages);
  }
  std::ranges::move(doors, std::back_inserter(messages));
  return nft::commit(socket, std::move(messages), "cannot install the firewall rules for tasks");
}

void remove_firewall(NetlinkSocket& socket) {
  for (const Family family : kFamilies) {
    std::vector<Message> messages;
    messages.push_back(nft::delete_table(family));
    static_cast<void>(nft::commit(socket, std::move(messages), "").ok());
  }
}

}  // namespace es::network
