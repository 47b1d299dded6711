#pragma once
// The commands with which Docker, ufw and firewalld let the packets of edgeswarm pass, now and
// after a reboot. See docs/internals/design/networks.md#other-programs.

#include <set>
#include <string>
#include <vector>

namespace es::client {

// What the rules of one program stop.
struct BlockedTraffic {
  bool forwarded_ipv4 = false;
  bool forwarded_ipv6 = false;
  std::vector<std::string> ports = {};  // incoming, such as "2377/tcp"
  std::string lan_device = {};          // at which those arrive; empty: unknown
  bool is_legacy = false;               // the rules are those of iptables-legacy
  std::set<std::string> sources = {};   // the ranges of addresses that need the ports

  bool forwarded() const { return forwarded_ipv4 || forwarded_ipv6; }
};

// Lines for one run of sh(1). They can be repeated.
struct Remedy {
  std::vector<std::string> commands;
  std::vector<std::string> undo;
  std::string caveat = {};  // what the commands do not achieve
};

// `has_unit`: systemd starts dockerd as docker.service.
Remedy docker_remedy(const BlockedTraffic& blocked, bool has_unit);
Remedy ufw_remedy(const BlockedTraffic& blocked);
Remedy firewalld_remedy(const BlockedTraffic& blocked);

}  // namespace es::client
