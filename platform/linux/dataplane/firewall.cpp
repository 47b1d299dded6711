#include "platform/linux/dataplane/firewall.h"

#include <netinet/in.h>

#include <algorithm>
#include <cstring>
#include <iterator>
#include <span>
#include <utility>

#include "platform/linux/dataplane/balancer.h"
#include "platform/linux/dataplane/conntrack.h"
#include "platform/linux/dataplane/nftables/nft_contents.h"
#include "platform/linux/dataplane/nftables/nft_set.h"
#include "platform/linux/dataplane/nftables/nftables.h"
#include "platform/linux/dataplane/probe_namespace.h"
#include "platform/linux/dataplane/return_path.h"

namespace es::dataplane {

namespace {

// nft(8), "Standard priority names"
constexpr int32_t kDstNatPriority = -100;
constexpr int32_t kFilterPriority = 0;
constexpr int32_t kSrcNatPriority = 100;

// Conntrack mark: a task opened the connection. The postrouting chain cannot see the input device.
constexpr uint32_t kFromTaskMark = 1u << 16;

constexpr IpRange kLoopbackRange = Subnet{127u << 24, 8};
constexpr IpRange kIpv6Loopback(0);  // ::/64, which contains ::1

// Before dnsmasq 2.90 offers an address, it pings it with an IP packet of this size; ping(8) sends
// 84 bytes. After a reply, it would refuse the address even to the board that keeps it.
constexpr uint32_t kDhcpServerPingBytes = 48;

// nft::kAddresses
constexpr const char* kNodes = "nodes";
constexpr const char* kClearTasks = "clear_tasks";
constexpr const char* kOwnAddresses = "addresses_of_nodes";

// Appends rules to a base chain.
struct Chain {
  Family family;
  const char* name;
  std::vector<Message>& messages;

  nft::Rule rule() const { return nft::Rule(family, name); }
  void add(nft::Rule& rule) const { messages.push_back(rule.take()); }
  // The kernel sends a client only one ICMP error a second, but any number of resets. A reset would
  // end an open connection, which may only have lost its route for a moment.
  void add_reject(nft::Rule& rule) const {
    add(nft::Rule(rule).l4proto(IPPROTO_TCP).ct_state_new().reject());
    add(rule.reject());
  }
};

// Writes our table for one family.
struct Table {
  const FirewallSpec& rules;
  Family family;
  std::vector<Message>& messages;

  Chain add_chain(const char* name, const nft::Hook& hook) const {
    messages.push_back(nft::new_chain(family, name, hook));
    return {family, name, messages};
  }
  IpRange loopback() const { return family == Family::kIpv6 ? kIpv6Loopback : kLoopbackRange; }

  std::vector<IpRange> of_family(const std::set<IpRange>& ranges) const {
    std::vector<IpRange> matching;
    std::ranges::copy_if(ranges, std::back_inserter(matching),
                         [this](const IpRange& range) { return range.first.family == family; });
    return matching;
  }
  // A task's route to its clients has the MTU of the LAN, so their segments must be told to fit the tunnel.
  void add_mss_clamp(const Chain& chain, nft::Rule& rule) const {
    constexpr uint16_t kHeadersBytes = 40;  // of IPv4 and TCP
    if (family == Family::kIpv4)
      chain.add(rule.tcp_mss_clamp(static_cast<uint16_t>(rules.tunnel_mtu - kHeadersBytes)));
  }
  std::span<const StaticSource> static_sources() const {
    if (family != Family::kIpv4) return {};
    return rules.static_sources;
  }
  // Returns the static addresses of this node's tasks, to which the node has routes.
  std::set<IpRange> local_static_addresses() const {
    std::set<IpRange> addresses;
    for (const StaticSource& source : static_sources()) {
      if (source.local_task != TaskId()) addresses.insert(Subnet{source.address, 32});
    }
    return addresses;
  }
};

void add_forward(const Table& table) {
  const Chain chain = table.add_chain("forward", {"filter", nft::Hook::kForward, kFilterPriority});
  const std::vector<IpRange> networks = table.of_family(table.rules.networks);
  // The terminating zero makes this an exact match instead of a prefix.
  const std::string_view plain_tunnel(kOverlayDevice, std::strlen(kOverlayDevice) + 1);
  for (const IpRange& range : table.of_family(table.rules.encrypted)) {
    chain.add(chain.rule().iifname(plain_tunnel).saddr(range).saddr_not_in(kClearTasks).drop());
    chain.add(chain.rule().oifname(plain_tunnel).daddr(range).daddr_not_in(kClearTasks).drop());
  }
  chain.add(
      chain.rule().ct_mark_any(kResetMark).oifname(kOverlayDevice).l4proto(IPPROTO_TCP).reject());
  nft::Rule tunnelled = chain.rule().oifname(kOverlayDevice);
  if (table.family == Family::kIpv4) tunnelled.saddr_not(Subnet{kProbeAddress, 32});
  chain.add(tunnelled.counter_name(kTunnelCounter));
  if (table.family == Family::kIpv4) {  // the reverse of the rule in add_anti_spoofing()
    nft::Rule reset = chain.rule().iifname(kProbeDevice).l4proto(IPPROTO_TCP).sport(kProbePort);
    chain.add(reset.saddr_set(table.rules.tunnel_address));
  }
  table.add_mss_clamp(chain, chain.rule().oifname(plain_tunnel));
  // Most packets end here, before the rules of each network.
  for (const char* device : {kTaskDevicePrefix, kOverlayDevice})
    chain.add(chain.rule().oifname(device).ct_state_established().accept());
  // A task must not send VXLAN packets: masqueraded, they would pass as those of this node. They
  // are never established, because they are not tracked.
  chain.add(chain.rule().iifname(kTaskDevicePrefix).vxlan_vni(table.rules.tunnel).drop());
  // No task has this address any more, or it is the VIP of a service without a running task. The
  // packet would leave the cluster, perhaps in clear.
  for (const IpRange& range : networks) {
    const auto leaving_cluster = [&] {
      return chain.rule().oifname_not(kTaskDevicePrefix).oifname_not(kOverlayDevice).daddr(range);
    };
    chain.add_reject(leaving_cluster().iifname(kTaskDevicePrefix));
    chain.add(leaving_cluster().drop());
  }
  for (const IpRange& address : table.local_static_addresses())
    chain.add_reject(chain.rule().iifname(kTaskDevicePrefix).daddr(address));
  chain.add(chain.rule().ct_state_established().accept());
  if (table.family == Family::kIpv4) {
    chain.add(chain.rule().iifname(kProbeDevice).oifname(kOverlayDevice).accept());
    chain.add(chain.rule().oifname(kProbeDevice).iifname(kOverlayDevice).accept());
  }
  chain.add_reject(chain.rule().iifname(kConfinedDevicePrefix).ct_mark_any(kPublishedMark));
  chain.add(chain.rule().ct_mark_any(kPublishedMark).accept());
  // Any user of another node can send these packets, so they reach only what is published anyway.
  chain.add(chain.rule().ct_mark_any(kReturnMark).daddr_dport_in(kTargetPortSet).accept());
  for (const IpRange& range : table.of_family(table.rules.ingress)) {
    chain.add(
        chain.rule().iifname(kOverlayDevice).saddr(range).daddr_dport_in(kTargetPortSet).accept());
  }
  // Only from these devices: a host on the LAN could spoof an address of the network.
  for (const char* device : {kTaskDevicePrefix, kOverlayDevice}) {
    for (const IpRange& range : networks)
      chain.add(chain.rule().iifname(device).saddr(range).daddr(range).accept());
  }
  chain.add(chain.rule().iifname(kOverlayDevice).drop());
  chain.add(chain.rule().oifname(kOverlayDevice).drop());
  chain.add(chain.rule().oifname(kTaskDevicePrefix).drop());
  chain.add_reject(chain.rule().iifname(kConfinedDevicePrefix));
  chain.add(chain.rule().iifname(kTaskDevicePrefix).ct_mark_set_bits(kFromTaskMark).accept());
  const auto others = table.rules.forwards_only_tasks.find(table.family);
  if (others == table.rules.forwards_only_tasks.end()) return;
  if (table.family == Family::kIpv4 && table.rules.handed_over != 0)
    chain.add(chain.rule().daddr(Subnet{table.rules.handed_over, 32}).accept());
  for (const std::string& device : others->second)
    chain.add(chain.rule().iifname(device + '\0').accept());
  chain.add(chain.rule().drop());
}

// Accepts VXLAN packets only from nodes; otherwise any host on the LAN could spoof a task. An
// attacker who spoofs a node must also guess the VNI and the MAC, both at once.
void add_input(const Table& table) {
  const Chain chain = table.add_chain("input", {"filter", nft::Hook::kInput, kFilterPriority});
  if (table.family == Family::kIpv4) {  // the tunnel uses no other
    chain.add(chain.rule().saddr_in(kNodes).vxlan_vni_and_mac(table.rules.tunnel).accept());
    chain.add(chain.rule().vxlan_vni(table.rules.tunnel).drop());
    for (const uint32_t kept : table.rules.unleased.kept)
      chain.add(
          chain.rule().icmp_echo_request(kDhcpServerPingBytes).daddr(Subnet{kept, 32}).drop());
  }
  // Tasks on internal networks cannot reach host services.
  chain.add(chain.rule().iifname(kConfinedDevicePrefix).ct_state_established().accept());
  chain.add_reject(chain.rule().iifname(kConfinedDevicePrefix));
}

// Resets the stale connections of this node's programs to published ports. The output device is
// still the one from before DNAT, and the reset itself passes here with the same mark.
void add_output(const Table& table) {
  const Chain chain = table.add_chain("output", {"filter", nft::Hook::kOutput, kFilterPriority});
  for (const IpRange& range : table.of_family(table.rules.ingress)) {
    chain.add(chain.rule().daddr(range).ct_mark_any(kPublishedMark).counter_name(kTunnelCounter));
    table.add_mss_clamp(chain, chain.rule().daddr(range));
    nft::Rule stale = chain.rule().ct_mark_any(kResetMark).ct_direction_original();
    chain.add(stale.daddr(range).l4proto(IPPROTO_TCP).reject());
  }
  // DNAT has not replaced the address, so the task does not run.
  for (const IpRange& address : table.local_static_addresses())
    chain.add_reject(chain.rule().daddr(address));
  if (table.family != Family::kIpv6) return;
  // With IP_FREEBIND, any user can send from the IPv6 address of a task. The resets that the node
  // sends for its tasks must pass.
  for (const IpRange& range : table.of_family(table.rules.networks)) {
    const auto spoofed = [&] { return chain.rule().oifname(kOverlayDevice).saddr(range); };
    chain.add(spoofed().l4proto(IPPROTO_UDP).drop());
    chain.add(spoofed().ct_state_new().drop());
  }
}

// Each packet of the node passes here, so rules begin with the condition that costs least.
void add_anti_spoofing(const Table& table) {
  const Chain in = table.add_chain("guard", {"filter", nft::Hook::kPreRouting, nft::kRawPriority});
  // Reverse path check, so that a task cannot spoof others. The rp_filter setting is not enough,
  // because distributions change it for all devices.
  in.add(in.rule().iifname(kTaskDevicePrefix).fib_saddr_oif_missing().drop());
  if (table.family != Family::kIpv4) return;
  // Programs of the node reach published ports at 127.0.0.1, so the devices of tasks route this
  // range. Nobody else may use it.
  for (const char* device : {kTaskDevicePrefix, kOverlayDevice}) {
    in.add(in.rule().daddr(kLoopbackRange).iifname(device).drop());
    in.add(in.rule().saddr(kLoopbackRange).iifname(device).drop());
  }
  // The SYN of another node's probe. Not with DNAT, which firewalld lets pass even while it drops
  // the packets of tasks.
  nft::Rule probe = in.rule().daddr(Subnet{table.rules.tunnel_address, 32}).iifname(kOverlayDevice);
  in.add(probe.l4proto(IPPROTO_TCP).dport(kProbePort).tcp_flags_syn().daddr_set(kProbeAddress));
  // The tunnel uses another source port for each connection in it. Tracked, these would take two
  // thirds of the conntrack table, which is small on a board.
  in.add(in.rule().vxlan_vni(table.rules.tunnel).notrack());
  const Chain out =
      table.add_chain("tunnel_out", {"filter", nft::Hook::kOutput, nft::kRawPriority});
  out.add(out.rule().vxlan_vni(table.rules.tunnel).notrack());
}

void add_inbound_dnat(const Table& table, const char* name, int32_t priority) {
  const Chain inbound = table.add_chain(name, {"nat", nft::Hook::kPreRouting, priority});
  inbound.add(inbound.rule().vmap_daddr(kVipMap));
  if (table.family == Family::kIpv4) {
    // The probes of other nodes must be forwarded, like packets to a task.
    nft::Rule probe = inbound.rule().daddr(Subnet{table.rules.tunnel_address, 32});
    inbound.add(probe.l4proto(IPPROTO_ICMP).iifname(kOverlayDevice).dnat(kProbeAddress));
  }
  // A neighbour can send packets to 127.0.0.1, too. The kernel would drop them only after this
  // chain.
  inbound.add(inbound.rule().daddr_not(table.loopback()).vmap_local_dport(kPublishedPortMap));
}

void add_output_dnat(const Table& table, const char* name, int32_t priority) {
  const IpRange loopback = table.loopback();
  const Chain from_node = table.add_chain(name, {"nat", nft::Hook::kOutput, priority});
  from_node.add(from_node.rule().daddr_not(loopback).vmap_local_dport(kPublishedPortMap));
  from_node.add(from_node.rule().daddr(loopback).vmap_local_dport(kLocalhostPortMap));
  for (const IpRange& address : table.local_static_addresses())
    from_node.add(from_node.rule().daddr(address).vmap_daddr(kVipMap));
}

// Each hook has the same chain twice, so that no change of the rules refuses a connection. On Linux 7.3, a packet
// that is in a chain during a commit keeps the old rules, but finds their maps empty. The second chain then gives it
// the new rules. A packet that the first chain has translated skips the second one.
void add_dnat(const Table& table) {
  add_inbound_dnat(table, "inbound", kDstNatPriority);
  add_inbound_dnat(table, "inbound_again", kDstNatPriority + 1);
  add_output_dnat(table, "from_node", kDstNatPriority);
  add_output_dnat(table, "from_node_again", kDstNatPriority + 1);
}

// Marks connections from other nodes, so that their replies return through the same node.
void add_return_paths(const Table& table) {
  if (!table.rules.keeps_sources.contains(table.family)) return;
  // After the rules of Tailscale and wg-quick, which overwrite the whole mark of a packet.
  const Chain inbound = table.add_chain(
      "return_paths", {"filter", nft::Hook::kPreRouting, nft::kManglePriority + 10});
  inbound.add(
      inbound.rule().iifname(kTaskDevicePrefix).ct_mark_any(kReturnMark).meta_mark_set_ct_mark());
  // With each packet: a client may go on through another node.
  for (const IpRange& range : table.of_family(table.rules.ingress)) {
    // An outside client has spoofed the address of a task, and the ingress node does not know that
    // network.
    for (const IpRange& network : table.of_family(table.rules.networks)) {
      inbound.add(inbound.rule().iifname(kOverlayDevice).saddr(network).daddr(range).drop());
    }
    nft::Rule from_client = inbound.rule().iifname(kOverlayDevice).daddr(range).saddr_not(range);
    from_client.ct_mark_set_ether_saddr(kReturnMark);
    // The reverse path filter, which only IPv4 has, finds the return path by the packet's mark.
    inbound.add(table.family == Family::kIpv4 ? from_client.meta_mark_set_ct_mark() : from_client);
  }
  // The tunnel's own packets would inherit the mark, and go into the tunnel again.
  const Chain tunnel =
      table.add_chain("tunnel", {"filter", nft::Hook::kPostRouting, nft::kManglePriority});
  tunnel.add(tunnel.rule().oifname(kOverlayDevice).meta_mark_any(kReturnMark).meta_mark_clear());
}

// A task on another node must not see a client that is on its own node, because its reply would not
// come back here.
void add_keep_source(const Table& table, const Chain& chain) {
  if (!table.rules.keeps_sources.contains(table.family)) return;
  const auto kept = [&] {
    return chain.rule().oifname(kOverlayDevice).ct_mark_any(kKeepsSourceMark);
  };
  chain.add(kept().fib_saddr_type_local().masquerade());  // other nodes may have it, too
  chain.add(kept().saddr_in(kOwnAddresses).masquerade());
  for (const auto* ranges : {&table.rules.networks, &table.rules.ingress}) {
    for (const IpRange& range : table.of_family(*ranges))
      chain.add(kept().saddr(range).masquerade());
  }
  chain.add(kept().accept());
}

void add_link_local_snat(const Table& table, const Chain& chain) {
  if (table.family != Family::kIpv4) return;
  for (const LinkLocalAddress& own : table.rules.unleased.link_local) {
    nft::Rule rule = chain.rule().ct_mark_any(kFromTaskMark).oifname(own.device + '\0');
    if (!own.is_only) rule.daddr(kLinkLocalSubnet);
    chain.add(rule.snat(own.address));
  }
}

// Only the first packet of a flow comes here, so an answer to a client keeps the address that it has asked.
void add_floating_snat(const Table& table, const Chain& chain) {
  if (table.family != Family::kIpv4) return;
  const FloatingSource& source = table.rules.floating;
  for (const PortTranslation& port : table.rules.floating_ports) {
    nft::Rule rule = chain.rule().saddr(Subnet{port.task, 32}).l4proto(IPPROTO_UDP);
    rule.sport(port.target).ct_mark_any(kFromTaskMark).oifname(source.device + '\0');
    chain.add(rule.snat(source.address, port.published));
  }
}

// A task may reach a published UDP port of a neighbour from another of their networks than the neighbour's
// first. The reply would then come from the wrong address, so such a client appears as the gateway.
void add_gateway_snat(const Table& table, const Chain& chain) {
  if (table.family != Family::kIpv4) return;
  for (const IpRange& range : table.of_family(table.rules.networks)) {
    nft::Rule rule = chain.rule().l4proto(IPPROTO_UDP).ct_mark_any(kPublishedMark).saddr(range);
    chain.add(rule.daddr_not(range).oifname(kTaskDevicePrefix).snat(IpAddress(kTaskGateway)));
  }
}

void add_static_snat(const Table& table, const Chain& chain) {
  for (const StaticSource& source : table.static_sources()) {
    const Subnet own{source.own.address, 32};
    chain.add(chain.rule().saddr(own).oifname(kTaskDevicePrefix).snat(source.address));
    if (source.local_task == TaskId()) continue;
    // The node appears as the gateway of the network, so that a UDP server replies from `own`.
    const uint32_t gateway = Subnet::around(own.address, source.own.prefix_bits).address + 1;
    chain.add(chain.rule().daddr(own).ct_status_dnat().fib_saddr_type_local().snat(gateway));
  }
}

// Programs in the node's own network see the first static address of a task.
void add_snat_to_node(const Table& table) {
  if (table.local_static_addresses().empty()) return;
  const Chain chain = table.add_chain("to_node", {"nat", nft::Hook::kInput, kSrcNatPriority});
  for (const StaticSource& source : table.static_sources()) {
    if (source.local_task != TaskId() && !source.own.is_internal)
      chain.add(chain.rule().iifname(device_of(source.local_task)).snat(source.address));
  }
}

void add_snat(const Table& table) {
  const Chain chain =
      table.add_chain("outbound", {"nat", nft::Hook::kPostRouting, kSrcNatPriority});
  chain.add(chain.rule().ct_status_dnat().l4proto(IPPROTO_UDP).counter_name(kUdpCounter));
  add_floating_snat(table, chain);
  add_link_local_snat(table, chain);
  chain.add(chain.rule().ct_mark_any(kFromTaskMark).masquerade());
  chain.add(chain.rule().saddr(table.loopback()).ct_mark_any(kPublishedMark).masquerade());
  if (table.family == Family::kIpv4)
    chain.add(chain.rule().saddr(Subnet{kProbeAddress, 32}).oifname(kOverlayDevice).masquerade());
  add_keep_source(table, chain);
  // The replies must come back through this node.
  chain.add(chain.rule().oifname(kOverlayDevice).ct_mark_any(kPublishedMark).masquerade());
  add_gateway_snat(table, chain);
  add_static_snat(table, chain);
  // Hairpin: a task would deliver the reply to itself, so the source becomes the gateway of the
  // same network. The task then also replies from the right one of its addresses.
  std::set<IpRange> networks = table.rules.networks;
  networks.insert(table.rules.ingress.begin(), table.rules.ingress.end());
  for (const IpRange& range : table.of_family(networks)) {
    IpAddress gateway = range.first;
    ++gateway.last;  // no task has it
    chain.add(chain.rule().saddr_daddr_in(kHairpinSet).daddr(range).snat(gateway));
  }
}

void add_address(const Table& table, const char* set, const std::string& bytes) {
  if (bytes.size() != address_size(table.family)) return;
  table.messages.push_back(nft::add_element(table.family, set, bytes));
}

void add_sets(const Table& table) {
  const auto add_set = [&](const char* name, const nft::SetType& type) {
    table.messages.push_back(nft::new_set(table.family, name, type));
  };
  add_set(kVipMap, nft::kAddressToChain);
  add_set(kPublishedPortMap, nft::kPortToChain);
  add_set(kLocalhostPortMap, nft::kPortToChain);
  add_set(kHairpinSet, nft::kAddressPairs);
  add_set(kTargetPortSet, nft::kAddressesAndPorts);
  add_set(kClearTasks, nft::kAddresses);
  for (const IpAddress& task : table.rules.clear_tasks)
    add_address(table, kClearTasks, task.bytes());
  add_set(kOwnAddresses, nft::kAddresses);
  for (const std::string& bytes : table.rules.own_addresses)
    add_address(table, kOwnAddresses, bytes);
  if (table.family != Family::kIpv4) return;
  add_set(kNodes, nft::kAddresses);
  for (const uint32_t node : table.rules.nodes) add_address(table, kNodes, IpAddress(node).bytes());
}

// The messages that create our tables, without Balancer's part.
std::vector<Message> tables_for(const FirewallSpec& rules, bool has_udp_flows = false) {
  std::vector<Message> messages;
  for (const Family family : families(rules.has_ipv6)) {
    const Table table{rules, family, messages};
    messages.push_back(nft::new_table(family));
    messages.push_back(nft::new_counter(family, kUdpCounter, has_udp_flows ? 1 : 0));
    messages.push_back(nft::new_counter(family, kTunnelCounter, 0));
    add_sets(table);
    add_forward(table);
    add_input(table);
    add_output(table);
    add_anti_spoofing(table);
    add_dnat(table);
    add_snat(table);
    add_snat_to_node(table);
    add_return_paths(table);
  }
  return messages;
}

}  // namespace

void change_firewall(const FirewallSpec& before, const FirewallSpec& after,
                     std::vector<Message>& messages) {
  if (before == after) return;
  auto changes = nft::difference(nft::contents_of(tables_for(before)), tables_for(after));
  ES_ASSERT(changes.has_value());  // only has_ipv6 changes the declarations
  std::ranges::move(*changes, std::back_inserter(messages));
}

Result<bool> install_firewall(NetlinkSocket& socket, const FirewallSpec& rules,
                              std::vector<Message> frontends, bool has_udp_flows) {
  constexpr const char* kWhat = "cannot install the firewall rules for tasks";
  std::vector<Message> wanted = tables_for(rules, has_udp_flows);
  std::ranges::move(frontends, std::back_inserter(wanted));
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
  for (const Family family : kFamilies)
    static_cast<void>(nft::commit(socket, {nft::delete_table(family)}, "").ok());
}

}  // namespace es::dataplane
