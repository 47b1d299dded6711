#pragma once
// Probes whether the kernel supports the networks of tasks, in a temporary network namespace. This
// also makes the kernel load the modules.

#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::dataplane {

struct NetworkSupport {
  Status tasks;           // can have a network interface of their own, and reach the outside world
  Status overlay;         // they can also reach tasks on other nodes
  Status ipv6;            // they can also have IPv6 addresses
  Status policy_routing;  // their replies can return through another node (source=keep)

  // One sentence; empty if the kernel has all that IPv4 needs.
  std::string warning() const;
};
// Errors of each member: kIo, kUnsupported. Of `ipv6` also kNotFound: IPv6 is disabled.
NetworkSupport try_networks();
// Probes for WireGuard. Returns the public key that belongs to `private_key`. Errors: kNotFound,
// kIo.
Result<std::string> try_encrypted_networks(std::string_view private_key);

}  // namespace es::dataplane
