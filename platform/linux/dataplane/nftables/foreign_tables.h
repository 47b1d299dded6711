#pragma once
// The firewall rules of other programs, as far as they stop the packets of tasks or nodes. A table
// is in the way if it drops packets by default (by its policy, as with ufw and Docker, or by a last
// rule, as with firewalld), and none of its rules is known to accept ours
// (platform/linux/dataplane/nftables/rule_evaluation.h).

#include <string>
#include <vector>

#include "platform/linux/dataplane/nftables/rule_evaluation.h"

namespace es::dataplane {

struct ForeignTable {
  std::string name;  // as in nft(8), such as "inet filter"
  // The programs that have rules in it
  bool has_docker = false;
  bool has_ufw = false;
  bool has_firewalld = false;
  bool is_legacy = false;  // of iptables-legacy; the functions here return none of these

  bool is_ipv6() const { return name.starts_with("ip6 "); }
};

// One for each way that a connection of a task can take. Those from the LAN go to published ports.
std::vector<Packet> packets_of_tasks();
// The tables that drop any of them.
std::vector<ForeignTable> tables_that_drop_forwarded();
// One sentence about such a table.
std::string forwarding_warning(const ForeignTable& table);
// The sentences about all of them.
std::vector<std::string> forwarding_warnings();

// The tables that accept none of these incoming IPv4 packets.
std::vector<ForeignTable> tables_that_drop_incoming(const std::vector<Packet>& packets);

}  // namespace es::dataplane
