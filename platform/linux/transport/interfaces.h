#pragma once
// Interfaces: the LANs of this machine, for discovery.

#include <netinet/in.h>

#include <string>
#include <vector>

namespace es::transport {

struct Interface {
  std::string name;
  unsigned index = 0;
  in_addr address{};
  bool has_carrier = true;
};

// Bounds the datagrams of a discovery query. Must stay below the 20 multicast groups that a socket
// may join by default (igmp_max_memberships, ip(7)).
constexpr size_t kMaxInterfaces = 16;

// Interfaces that are up, can broadcast or multicast, and have an IPv4 address in a network of more
// than one host. This excludes loopback and the veths of tasks. Returns at most kMaxInterfaces,
// with the first address of each.
std::vector<Interface> lan_interfaces();

// True if one of lan_interfaces() has a carrier. An empty bridge such as docker0 has none.
bool has_lan();

}  // namespace es::transport
