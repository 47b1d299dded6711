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
  in_addr broadcast{};  // 0 if there is none
  bool has_carrier = true;
};

// Interfaces that are up, can broadcast or multicast, and have an IPv4 address in a network of more
// than one host. This excludes loopback and the veths of tasks. Returns at most kMaxInterfaces,
// with the first address of each.
constexpr size_t kMaxInterfaces = 16;
std::vector<Interface> lan_interfaces();

// True if one of them is connected. An empty bridge such as docker0 has an address, but is not.
bool has_lan();

}  // namespace es::transport
