#pragma once
// Firewall: the rules for the traffic of tasks, in nftables tables of our own, one for each family.
// All other tables stay as they are.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/dataplane/floating_source.h"
#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/netlink/netlink.h"
#include "platform/linux/dataplane/unleased_addresses.h"
#include "platform/linux/dataplane/vtep.h"

namespace es::dataplane {

// Counts the packets that tasks and clients send to other nodes, without the probes.
constexpr const char* kTunnelCounter = "tunnelled";

// A task that sends from a static address. That address is a VIP, and the node that delivers a
// packet translates its source, so no route between nodes depends on it. See
// docs/internals/design/networks.md#source-addresses.
struct StaticSource {
  uint32_t address = 0;
  NetworkAddress own;  // of the task, in the same network
  TaskId local_task;   // empty: it is on another node

  bool operator==(const StaticSource&) const = default;
};

// Everything on which the rules of the firewall depend.
struct FirewallSpec {
  std::set<IpRange> networks;   // tasks in the same one reach each other
  std::set<IpRange> encrypted;  // those whose packets must not leave the node in clear
  // The exceptions in those: the tasks on nodes that cannot encrypt.
  std::set<IpAddress> clear_tasks;
  std::set<IpRange> ingress;    // nodes pass connections to published ports on to tasks there
  std::set<uint32_t> nodes;     // which may send packets of their tasks
  Vtep tunnel;                  // of this node
  uint32_t tunnel_address = 0;  // of this node, in the ingress network
  uint16_t tunnel_mtu = 1450;
  // The families in which some ports keep the client's address
  // (platform/linux/dataplane/return_path.h).
  std::set<Family> keeps_sources;
  // Addresses of other nodes, in network byte order. Such clients are masqueraded nevertheless.
  std::set<std::string> own_addresses;
  std::vector<StaticSource> static_sources;
  bool has_ipv6 = false;  // the host has IPv6
  // In these families, the node forwards no other packets, except from the given devices.
  std::map<Family, std::set<std::string>> forwards_only_tasks;
  UnleasedAddresses unleased;
  uint32_t handed_over = 0;  // the floating address, while it is routed to its next holder
  FloatingSource floating;
  std::set<PortTranslation> floating_ports;

  bool operator==(const FirewallSpec&) const = default;
};

// Reads our tables, and changes what differs in one transaction. Returns whether anything differed.
// `frontends`: the messages that create Balancer's part. `has_udp_flows`: a new counter kUdpCounter
// starts at 1. Errors: kIo.
//
// - Tasks can open connections to the outside world, masqueraded, unless they are only in internal
//   networks.
// - Other hosts can open connections to published ports, but not directly to a task.
// - In the ingress network, other nodes reach only the target ports of published ports.
Result<bool> install_firewall(NetlinkSocket& socket, const FirewallSpec& rules,
                              std::vector<Message> frontends, bool has_udp_flows);
void remove_firewall(NetlinkSocket& socket);

// Adds the messages that change installed tables. Balancer's part stays as it is.
void change_firewall(const FirewallSpec& before, const FirewallSpec& after,
                     std::vector<Message>& messages);

}  // namespace es::dataplane
