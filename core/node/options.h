#pragma once
// LocalNodeOptions: what a node gets from its host instead of its disk.

#include <cstdint>
#include <optional>

#include "core/node/manager/replica.h"

namespace es::node {

struct LocalNodeOptions {
  NodeDescription description;
  SocketAddress address;        // of the control port at the start, as other nodes reach it
  uint16_t gossip_port = 7946;  // the same on every node
  uint64_t seed = 0;            // a new random value from the operating system at each start
  // Role in the certificate in use; empty: the role on the disk
  std::optional<NodeRole> certificate_role;
  ReplicaBounds bounds;
};

}  // namespace es::node
