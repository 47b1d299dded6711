#pragma once
// Finds out whether the kernel can do what the networks of tasks need. It loads its modules for
// this by itself.

#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::dataplane {

struct NetworkSupport {
  Status tasks;    // can have a network interface of their own, and reach the outside world
  Status overlay;  // they can also reach tasks on other nodes
  Status ipv6;     // they can also have IPv6 addresses

  // One sentence; empty if tasks can reach those on other nodes.
  std::string trouble() const;
};
// Errors in all: kIo. In `ipv6` also kNotFound: this node does not use it.
NetworkSupport try_networks();
// Packets between nodes can be encrypted. Returns the public key that belongs to `private_key`.
// Errors: kNotFound, kIo.
Result<std::string> try_encrypted_networks(std::string_view private_key);

}  // namespace es::dataplane
