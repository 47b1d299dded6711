#include "services/cli/remote/cluster_pin.h"

#include <algorithm>

namespace es::cli {

bool ClusterPin::admit(const std::string& endpoint, const BoardIdentity& board) {
  // A daemon below feature level 10 names no IDs.
  if (board.node.empty()) return cluster.empty() && !nodes.contains(endpoint) && board.is_manager;
  if (!cluster.empty() && board.cluster != cluster) return false;
  if (nodes.try_emplace(endpoint, board.node).first->second != board.node || !board.is_manager)
    return false;
  if (!cluster.empty() && std::ranges::count(managers, board.node) == 0) return false;
  cluster = board.cluster;
  managers = board.managers;
  // A new manager may not have the list yet.
  if (std::ranges::count(managers, board.node) == 0) managers.push_back(board.node);
  return true;
}

std::string ClusterPin::refusal(const std::string& endpoint, const BoardIdentity& board) const {
  if (board.node.empty()) return "is locked, or in no cluster";
  if (!cluster.empty() && board.cluster != cluster) return "is in another cluster";
  if (nodes.at(endpoint) != board.node) return "is another node than before";
  return board.is_manager ? "calls itself a manager, which no known one confirms" : "is a worker";
}

}  // namespace es::cli
