#include "platform/linux/dataplane/firewall.h"

#include <netinet/in.h>

#include <algorithm>
#include <cstring>
#include <iterator>
#include <string>
#include <utility>

#include "platform/linux/dataplane/balancer.h"
#include "platform/linux/dataplane/nftables/nft_contents.h"
#include "platform/linux/dataplane/nftables/nft_set.h"
#include "platform/linux/dataplane/nftables/nftables.h"
#include "platform/linux/dataplane/return_path.h"

namespace es::dataplane {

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

// nft::kAddresses
constexpr const char* kNodes = "nodes";
constexpr const char* kOwnAddresses = "addresses_of_nodes";

// Writes the rules of a chain that the kernel calls at a hook.
struct Chain {
  Family family;
  const char* name;
  std::vector<Message>& messages;

  nft::Rule rule() const { return nft::Rule(family, name); }
  void add(nft::Rule& rule) const { messages.push_back(std::move(rule).take()); }
  // The kernel sends a client only one ICMP error a second, but any number of resets. A reset would
  // end an open connection, which may only have lost its route for a moment.
  void refuse(nft::Rule& rule) const {
    add(nft::Rule(rule).of_protocol(IPPROTO_TCP).is_new().reject());
    add(rule.reject());
  }
};

// Writes our table for one family.
struct Table {
  const Rules& rules;
  Family family;
  std::vector<Message>& messages;

  Chain add_chain(const char* name, const nft::Hook& hook) const {
    messages.push_back(nft::new_chain(family, name, hook));
    return {family, name, messages};
  }
  IpRange loopback() const { return family == Family::kIpv6 ? kIpv6Loopback : kLoopbackRange; }

  std::vector<IpRange> own(const std::set<IpRange>& ranges) const {
    std::vector<IpRange> own;
    std::ranges::copy_if(ranges, std::back_inserter(own),
                         [this](const IpRange& range) { return range.first.family == family; });
    return own;
  }
};

void add_forward(const Table& table) {
  const Chain chain = table.add_chain("forward", {"filter", nft::Hook::kForward, kFilterPriority});
  const std::vector<IpRange> networks = table.own(table.rules.networks);
  // With the zero at its end, the name is not the start of another one.
  const std::string_view plain_tunnel(kOverlayDevice, std::strlen(kOverlayDevice) + 1);
  for (const IpRange& range : table.own(table.rules.encrypted)) {
    chain.add(chain.rule().from_device(plain_tunnel).from_range(range).drop());
    chain.add(chain.rule().to_device(plain_tunnel).to_range(range).drop());
  }
  // Most packets end here, before the rules of each network.
  for (const char* device : {kTaskDevicePrefix, kOverlayDevice})
    chain.add(chain.rule().to_device(device).established().accept());
  // It would come from the address of this node, like the packets that other nodes accept. It is
  // never established, because it is not tracked.
  chain.add(chain.rule().from_device(kTaskDevicePrefix).to_tunnel(table.rules.tunnel).drop());
  // No task has this address any more, or it is the virtual address of a service without a running
  // task. The packet would leave the cluster, perhaps in clear.
  for (const IpRange& range : networks) {
    const auto away = [&] {
      return chain.rule()
          .not_to_device(kTaskDevicePrefix)
          .not_to_device(kOverlayDevice)
          .to_range(range);
    };
    chain.refuse(away().from_device(kTaskDevicePrefix));
    chain.add(away().drop());
  }
  chain.add(chain.rule().established().accept());
  chain.refuse(chain.rule().from_device(kConfinedDevicePrefix).has_mark(kPublishedMark));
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
  chain.refuse(chain.rule().from_device(kConfinedDevicePrefix));
  chain.add(chain.rule().from_device(kTaskDevicePrefix).set_mark(kFromTask).accept());
  if (table.rules.only_tasks.contains(table.family)) chain.add(chain.rule().drop());
}

// Anybody on the LAN could otherwise send packets in the name of a task. Whoever forges the address
// of a node must also guess the number and the MAC, both at once.
void add_input(const Table& table) {
  const Chain chain = table.add_chain("input", {"filter", nft::Hook::kInput, kFilterPriority});
  if (table.family == Family::kIpv4) {  // the tunnel uses no other
    chain.add(chain.rule().from_any(kNodes).to_tunnel_end(table.rules.tunnel).accept());
    chain.add(chain.rule().to_tunnel(table.rules.tunnel).drop());
  }
  // A task without a way out cannot use the programs of its node either.
  chain.add(chain.rule().from_device(kConfinedDevicePrefix).established().accept());
  chain.refuse(chain.rule().from_device(kConfinedDevicePrefix));
}

// Each packet of the node passes here, so rules begin with the condition that costs least.
void add_guard(const Table& table) {
  const Chain in =
      table.add_chain("guard", {"filter", nft::Hook::kPreRouting, nft::kBeforeTracking});
  // A task could otherwise send packets in the name of others. The kernel has a setting for this
  // (rp_filter), which distributions change for all devices.
  in.add(in.rule().from_device(kTaskDevicePrefix).has_foreign_source().drop());
  if (table.family != Family::kIpv4) return;
  // Programs of the node reach published ports at 127.0.0.1, so the devices of tasks route this
  // range. Nobody else may use it.
  for (const char* device : {kTaskDevicePrefix, kOverlayDevice}) {
    in.add(in.rule().to_range(kLoopbackRange).from_device(device).drop());
    in.add(in.rule().from_range(kLoopbackRange).from_device(device).drop());
  }
  // The tunnel uses another source port for each connection in it. Tracked, these would take two
  // thirds of the kernel's table of connections, which is small on a board.
  in.add(in.rule().to_tunnel(table.rules.tunnel).untracked());
  const Chain out =
      table.add_chain("tunnel_out", {"filter", nft::Hook::kOutput, nft::kBeforeTracking});
  out.add(out.rule().to_tunnel(table.rules.tunnel).untracked());
}

void add_doors(const Table& table) {
  const IpRange here = table.loopback();
  const Chain inbound =
      table.add_chain("inbound", {"nat", nft::Hook::kPreRouting, kDestinationNatPriority});
  inbound.add(inbound.rule().go_by_destination(kVirtualAddresses));
  // A neighbour can send packets to 127.0.0.1, too. The kernel would drop them only after this
  // chain.
  inbound.add(inbound.rule().not_to_range(here).go_by_own_port(kPublishedPorts));
  const Chain from_node =
      table.add_chain("from_node", {"nat", nft::Hook::kOutput, kDestinationNatPriority});
  from_node.add(from_node.rule().not_to_range(here).go_by_own_port(kPublishedPorts));
  from_node.add(from_node.rule().to_range(here).go_by_own_port(kPortsAtLocalhost));
}

// Of connections from other nodes
void add_return_paths(const Table& table) {
  if (!table.rules.keeps_sources.contains(table.family)) return;
  const Chain inbound =
      table.add_chain("return_paths", {"filter", nft::Hook::kPreRouting, nft::kBeforeRouting});
  inbound.add(inbound.rule().from_device(kTaskDevicePrefix).has_mark(kReturnMark).pass_mark());
  // With each packet: a client may go on through another node.
  for (const IpRange& range : table.own(table.rules.ingress)) {
    // Somebody outside has forged the address of a task, and the node where this came in does not
    // know its network.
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
  const Chain tunnel =
      table.add_chain("tunnel", {"filter", nft::Hook::kPostRouting, nft::kBeforeRouting});
  tunnel.add(
      tunnel.rule().to_device(kOverlayDevice).has_packet_mark(kReturnMark).clear_packet_mark());
}

// A task on another node must not see a client that is on its own node, because its reply would not
// come back here.
void keep_sources(const Table& table, const Chain& chain) {
  if (!table.rules.keeps_sources.contains(table.family)) return;
  const auto kept = [&] {
    return chain.rule().to_device(kOverlayDevice).has_mark(kKeepsSourceMark);
  };
  chain.add(kept().from_own_address().masquerade());  // other nodes may have it, too
  chain.add(kept().from_any(kOwnAddresses).masquerade());
  for (const auto* ranges : {&table.rules.networks, &table.rules.ingress}) {
    for (const IpRange& range : table.own(*ranges))
      chain.add(kept().from_range(range).masquerade());
  }
  chain.add(kept().accept());
}

void add_outbound(const Table& table) {
  const Chain chain =
      table.add_chain("outbound", {"nat", nft::Hook::kPostRouting, kSourceNatPriority});
  chain.add(chain.rule().has_new_destination().of_protocol(IPPROTO_UDP).count(kDatagrams));
  chain.add(chain.rule().has_mark(kFromTask).masquerade());
  chain.add(chain.rule().from_range(table.loopback()).has_mark(kPublishedMark).masquerade());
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

void add_address(const Table& table, const char* set, const std::string& bytes) {
  if (bytes.size() != address_size(table.family)) return;
  table.messages.push_back(std::move(nft::Elements::add_to(table.family, set).put(bytes)).take());
}

void add_sets(const Table& table) {
  const auto add_set = [&](const char* name, const nft::SetKind& kind) {
    table.messages.push_back(nft::new_set(table.family, name, kind));
  };
  add_set(kVirtualAddresses, nft::kAddressToChain);
  add_set(kPublishedPorts, nft::kPortToChain);
  add_set(kPortsAtLocalhost, nft::kPortToChain);
  add_set(kEchoes, nft::kAddressPairs);
  add_set(kOwnAddresses, nft::kAddresses);
  for (const std::string& bytes : table.rules.own_addresses)
    add_address(table, kOwnAddresses, bytes);
  if (table.family != Family::kIpv4) return;
  add_set(kNodes, nft::kAddresses);
  for (const uint32_t node : table.rules.nodes) add_address(table, kNodes, IpAddress(node).bytes());
}

// The messages that create our tables, without Balancer's part.
std::vector<Message> tables_for(const Rules& rules, bool has_datagrams = false) {
  std::vector<Message> messages;
  for (const Family family : families(rules.has_ipv6)) {
    const Table table{rules, family, messages};
    messages.push_back(nft::new_table(family));
    messages.push_back(nft::new_counter(family, kDatagrams, has_datagrams ? 1 : 0));
    add_sets(table);
    add_forward(table);
    add_input(table);
    add_guard(table);
    add_doors(table);
    add_outbound(table);
    add_return_paths(table);
  }
  return messages;
}

}  // namespace

void change_firewall(const Rules& before, const Rules& after, std::vector<Message>& messages) {
  if (before == after) return;
  auto changes = nft::difference(nft::contents_of(tables_for(before)), tables_for(after));
  ES_ASSERT(changes.has_value());  // only has_ipv6 changes the frame
  std::ranges::move(*changes, std::back_inserter(messages));
}

Result<bool> install_firewall(NetlinkSocket& socket, const Rules& rules, std::vector<Message> doors,
                              bool has_datagrams) {
  constexpr const char* kWhat = "cannot install the firewall rules for tasks";
  std::vector<Message> wanted = tables_for(rules, has_datagrams);
  std::ranges::move(doors, std::back_inserter(wanted));
  if (const auto installed = nft::installed_contents(socket, families(rules.has_ipv6));
      installed.ok()) {
    auto changes = nft::difference(*installed, wanted);
    if (changes && changes->empty()) return false;
    if (changes && nft::commit(socket, std::move(*changes), kWhat).ok()) return true;
  }
  // There are no tables yet, or somebody has changed more than their rules and elements.
  std::vector<Message> messages;
  for (const Family family : families(rules.has_ipv6)) {
    messages.push_back(nft::new_table(family));  // so that there is something to delete
    messages.push_back(nft::delete_table(family));
  }
  std::ranges::move(wanted, std::back_inserter(messages));
  ES_CHECK(nft::commit(socket, std::move(messages), kWhat));
  return true;
}

void remove_firewall(NetlinkSocket& socket) {
  for (const Family family : kFamilies) {
    std::vector<Message> messages;
    messages.push_back(nft::delete_table(family));
    static_cast<void>(nft::commit(socket, std::move(messages), "").ok());
  }
}

}  // namespace es::dataplane
