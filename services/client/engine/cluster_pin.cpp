#include "services/client/engine/cluster_pin.h"

#include <algorithm>

namespace es::client {

bool ClusterPin::is_foreign(const BoardIdentity& board) const {
  if (board.node.empty()) return false;
  if (!cluster.empty()) return board.cluster != cluster;
  return !proof.empty() && !board.proof.empty() && board.proof != proof;
}

bool ClusterPin::knows_host_key(const std::string& endpoint) const {
  return std::ranges::count(unasked, endpoint) == 0 || std::ranges::count(proven, endpoint) > 0;
}

bool ClusterPin::admit(const std::string& endpoint, const BoardIdentity& board) {
  if (board.node.empty() || is_foreign(board)) return false;
  // A worker of a stranger may have had this address before the site's first contact.
  if (cluster.empty() && !proof.empty() && board.proof == proof) nodes.erase(endpoint);
  // Until a manager has given its proof, a late board can at least not take the ID of another.
  const auto has_same_id = [&](const auto& one) { return one.second == board.node; };
  if (proof.empty() && !nodes.contains(endpoint) && std::ranges::any_of(nodes, has_same_id))
    return false;
  if (nodes.try_emplace(endpoint, board.node).first->second != board.node || !board.is_manager)
    return false;
  if (!cluster.empty() && std::ranges::count(managers, board.node) == 0) return false;
  if (std::ranges::count(proven, endpoint) == 0) {
    if (!proof.empty() && board.proof != proof) return false;
    proven.push_back(endpoint);
  }
  if (!board.proof.empty()) proof = board.proof;
  cluster = board.cluster;
  managers = board.managers;
  // A new manager may not have the list yet.
  if (std::ranges::count(managers, board.node) == 0) managers.push_back(board.node);
  return true;
}

std::string ClusterPin::refusal(const std::string& endpoint, const BoardIdentity& board) const {
  if (board.node.empty()) return "is locked, or in no cluster";
  if (is_foreign(board)) return "is in another cluster";
  if (!nodes.contains(endpoint)) return "gives the ID of another board";
  if (nodes.at(endpoint) != board.node) return "is another node than before";
  return board.is_manager ? "calls itself a manager, which no known one confirms" : "is a worker";
}

}  // namespace es::client
