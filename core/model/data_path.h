#pragma once
// Data path: the way that the packets of tasks take, through the tunnel to another node or out to
// the LAN. It can be dead while the node itself works. See
// docs/internals/design/networks.md#data-paths.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"

namespace es {

// Failed paths that a node reports. Further ones are omitted.
constexpr size_t kMaxFailedPaths = 32;

enum class PathState : uint8_t {
  kUnknown = 0,  // not probed, or nobody there is expected to answer
  kWorks = 1,
  kDropsLargePackets = 2,
  kDead = 3,
};
constexpr auto enum_names(PathState) {
  return std::array{EnumName{PathState::kUnknown, "unknown"}, EnumName{PathState::kWorks, "works"},
                    EnumName{PathState::kDropsLargePackets, "drops-large-packets"},
                    EnumName{PathState::kDead, "dead"}};
}
constexpr bool has_failed(PathState state) { return state >= PathState::kDropsLargePackets; }

// The default gateway of a node, as its tasks see it.
enum class GatewayState : uint8_t { kUnknown, kAnswers, kSilent, kMissing };
constexpr auto enum_names(GatewayState) {
  return std::array{
      EnumName{GatewayState::kUnknown, "unknown"}, EnumName{GatewayState::kAnswers, "answers"},
      EnumName{GatewayState::kSilent, "silent"}, EnumName{GatewayState::kMissing, "missing"}};
}

// The path through the tunnel to another node.
struct NodePath {
  NodeId node;
  PathState state = PathState::kUnknown;

  static constexpr auto kFields =
      field_list(field(1, "Node", &NodePath::node), field(2, "State", &NodePath::state));
  bool operator==(const NodePath&) const = default;
};

// What a node tells the cluster about its paths. It has its default value while all of them work,
// so that a healthy cluster writes nothing.
struct PathReport {
  std::vector<NodePath> failed;     // by ID; only to nodes that are alive; see kMaxFailedPaths
  bool reaches_other_node = false;  // only set if `failed` is not empty
  bool is_lan_dead = false;         // the node reaches the LAN, but its tasks do not
  bool requests_tunnels = false;    // for a probe that a client has asked for

  // Returns kUnknown unless the path has failed.
  PathState state_of(NodeId node) const {
    const auto found = std::ranges::find(failed, node, &NodePath::node);
    return found == failed.end() ? PathState::kUnknown : found->state;
  }
  // True if all nodes must open their tunnels, even without a task that uses them, so that this
  // node can probe them.
  bool needs_tunnels() const {
    return requests_tunnels || std::ranges::count(failed, PathState::kDead, &NodePath::state) > 0;
  }

  static constexpr auto kFields =
      field_list(field(1, "Failed", &PathReport::failed),
                 field(2, "ReachesOtherNode", &PathReport::reaches_other_node),
                 field(3, "LanDead", &PathReport::is_lan_dead),
                 field(4, "RequestsTunnels", &PathReport::requests_tunnels));
  bool operator==(const PathReport&) const = default;
};

// The result of a probe.
struct ProbedPaths {
  std::vector<NodePath> nodes;
  PathState lan = PathState::kUnknown;  // never kDropsLargePackets
  GatewayState gateway = GatewayState::kUnknown;
};

// The result of all the probes that a client has asked for.
struct PathCheck {
  ProbedPaths paths;                        // without lost nodes
  std::map<NodeId, std::string> addresses;  // of the nodes whose paths have failed
  uint32_t data_port = 0;                   // UDP, of the tunnel
};

// True if no traffic should take a path. `reverse_has_failed`: the other end reports a failure,
// too. If only one end loses large packets, the two have different MTUs, and TCP still works.
constexpr bool is_unusable(PathState state, bool reverse_has_failed) {
  return state == PathState::kDead || (has_failed(state) && reverse_has_failed);
}

// Returns the fault and the remedy, for an operator. `nodes`: their names. Pre: has_failed(state).
inline std::string path_failure_text(PathState state, const std::string& nodes, uint32_t port) {
  if (state == PathState::kDropsLargePackets) {
    return "the data path to " + nodes +
           " drops full-size packets: give the boards, and the switches and tunnels between them, "
           "the same MTU";
  }
  return "no data path to " + nodes + ": firewalls must accept " + std::to_string(port) +
         "/udp and forward the packets of tasks, and there must be no NAT between nodes; encrypted "
         "networks need 4790/udp";
}
constexpr const char* kLanFailureText =
    "no data path to the LAN: the node reaches it, but its tasks do not; a firewall must forward "
    "their packets";

}  // namespace es
