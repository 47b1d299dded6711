#pragma once
// Follows the first packet of a connection through the rules of a table, as the kernel would. It
// knows the conditions with which ufw, firewalld and Docker accept devices and ports. A rule with
// any other condition, such as a set or a rate limit, does not match.

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "platform/linux/dataplane/netlink/kernel_messages.h"

namespace es::dataplane {

// A property that is empty or 0 is unknown, and equals nothing.
struct Packet {
  std::string input_device = {};
  std::string output_device = {};
  bool is_dnat = false;
  uint32_t source = 0;   // IPv4
  uint8_t protocol = 0;  // IPPROTO_TCP or IPPROTO_UDP
  uint16_t port = 0;     // of the destination; with one, the packet is for this host
};

class TableRules {
 public:
  // `messages`: a dump of the rules of one table; any bytes are safe. Must outlive this object.
  explicit TableRules(std::string_view messages);

  bool accepts(const BaseChain& chain, const Packet& packet) const;
  // True if a rule jumps to this chain.
  bool uses_chain(std::string_view name) const;

 private:
  int32_t verdict_of(const std::string& chain, const Packet& packet, int depth, int& budget) const;

  std::map<std::string, std::vector<std::string_view>> chains_;  // the expressions of each rule
};

}  // namespace es::dataplane
