#pragma once
// Firewall: the rules for the traffic of tasks, in nftables tables of our own, one for each family.
// All other tables stay as they are.

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/netlink/netlink.h"
#include "platform/linux/dataplane/tunnel_end.h"

namespace es::dataplane {

struct Rules {
  std::set<IpRange> networks;   // tasks in the same one reach each other
  std::set<IpRange> encrypted;  // those whose packets must not leave the node in clear
  std::set<IpRange> ingress;    // nodes pass connections to published ports on to tasks there
  std::set<uint32_t> nodes;     // which may send packets of their tasks
  TunnelEnd tunnel;             // of this node
  // Some ports do (platform/linux/dataplane/return_path.h), unless the client has one of the
  // addresses of other nodes, which are bytes as in a packet.
  std::set<Family> keeps_sources;
  std::set<std::string> own_addresses;
  bool has_ipv6 = false;        // also for the host: it has this family
  std::set<Family> only_tasks;  // the node forwards no other packets

  bool operator==(const Rules&) const = default;
};

// Reads our tables, and changes what differs, in one step. Returns whether anything did. `doors`:
// the messages that create Balancer's part. `has_datagrams`: a new counter kDatagrams begins with
// 1. Errors: kIo.
//
// - Tasks can open connections to the outside world, with the address of the node, unless they are
//   only in internal networks.
// - Everybody else can open connections to published ports.
// - Nobody else can open a connection to a task.
Result<bool> install_firewall(NetlinkSocket& socket, const Rules& rules, std::vector<Message> doors,
                              bool has_datagrams);
void remove_firewall(NetlinkSocket& socket);

// Adds the messages that change installed tables. Balancer's part stays as it is.
void change_firewall(const Rules& before, const Rules& after, std::vector<Message>& messages);

}  // namespace es::dataplane
