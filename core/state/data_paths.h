#pragma once
// Combines what the nodes report about their data paths (core/model/data_path.h).

#include <cstdint>
#include <string>
#include <vector>

#include "core/model/node.h"
#include "core/state/tables.h"

namespace es::state {

// True if `node` reaches no other node, while others reach each other. A path that was not probed
// counts neither way. `ready`: all nodes that are ready; it may contain `node`.
bool is_isolated(const Node& node, const std::vector<Ref<Node>>& ready);

// Returns the failed paths of `node` and their remedy; empty if there are none. A path to an
// isolated node is named only for that node. `data_port`: the UDP port of the tunnel.
std::string data_path_message(const Node& node, const std::vector<Ref<Node>>& ready,
                              uint32_t data_port);

}  // namespace es::state
