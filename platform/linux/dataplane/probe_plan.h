#pragma once
// ProbePlan: where one probe of the data paths sends its packets, and how large they are
// (docs/internals/design/networks.md#data-paths).

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "core/dns/name_table.h"
#include "platform/linux/dataplane/namespace.h"
#include "platform/linux/dataplane/overlay.h"

namespace es::dataplane {

struct ProbePlan {
  NetworkNamespace netns;                // see probe_namespace.h
  uint32_t packet_bytes;                 // of a full-size IP packet
  std::map<uint32_t, NodeId> nodes;      // by their addresses in the ingress network
  std::vector<uint32_t> lan_hosts = {};  // that may answer, besides the default gateway
  std::set<uint32_t> encrypted = {};     // those of `nodes` that must also answer through WireGuard
  uint32_t own_address = 0;              // in the ingress network
};

// Leaves out those of `nodes` that may have no tunnel. See ports::Runtime::probe_paths().
ProbePlan make_probe_plan(NetworkNamespace netns, const dns::NameTable& names,
                          const Overlay& overlay, const std::vector<NodeId>& nodes,
                          bool all_have_tunnels);

}  // namespace es::dataplane
