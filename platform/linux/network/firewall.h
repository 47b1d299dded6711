#pragma once
// Firewall: the rules for the traffic of tasks, in nftables tables of our own, one for each family.
// All other tables stay as they are.

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/network/ip_address.h"
#include "platform/linux/network/names.h"
#include "platform/linux/network/netlink.h"

namespace es::network {

struct Rules {
  std::set<IpRange> networks;   // tasks in the same one reach each other
  std::set<IpRange> encrypted;  // those whose packets must not leave the node in clear
  std::set<IpRange> ingress;    // nodes pass connections to published ports on to tasks there
  std::set<uint32_t> nodes;     // which may send packets of their tasks
  bool keeps_sources = false;   // some ports do (platform/linux/network/return_path.h)
  bool has_ipv6 = false;        // also for the host: it has this family
  std::set<Family> only_tasks;  // the node forwards no other packets
  bool has_datagrams = false;   // kDatagrams begins with 1
  uint16_t data_port = kDefaultDataPort;

  // Only the nodes and the counter differ, if anything.
  bool has_same_chains(const Rules& other) const {
    return networks == other.networks && encrypted == other.encrypted && ingress == other.ingress &&
           keeps_sources == other.keeps_sources && has_ipv6 == other.has_ipv6 &&
           only_tasks == other.only_tasks && data_port == other.data_port;
  }
};

// Replaces our tables, in one step. `doors`: messages for Balancer's part of them. Errors: kIo.
//
// - Tasks can open connections to the outside world, with the address of the node, unless they are
//   only in internal networks.
// - Everybody else can open connections to published ports.
// - Nobody else can open a connection to a task.
Status install_firewall(NetlinkSocket& socket, const Rules& rules, std::vector<Message> doors);
void remove_firewall(NetlinkSocket& socket);

// Tables of others, such as "inet filter", that drop forwarded packets unless one of their rules accepts
// them.
std::set<std::string> tables_that_drop_forwarded();

// Adds the messages that change installed tables. Balancer's part stays as it is.
void change_firewall(const Rules& before, const Rules& after, std::vector<Message>& messages);

}  // namespace es::network
