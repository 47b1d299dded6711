#include "core/distribution/tree.h"

#include <algorithm>
#include <array>

namespace es::distribution {

namespace {

// Returns null if the path from `at` is broken, has a cycle, or contains `node`.
const wire::ImageOffer* find_root(const Tree& tree, NodeId at, NodeId node, size_t& depth) {
  for (depth = 0; depth < tree.size(); ++depth) {
    const auto found = tree.find(at);
    if (found == tree.end() || at == node) return nullptr;
    if (is_root(found->second)) return &found->second;
    at = found->second.source;
  }
  return nullptr;
}

}  // namespace

size_t slowness(const wire::ImageSearch& search, NodeId node) {
  return static_cast<size_t>(search.slow.end() - std::ranges::find(search.slow, node));
}

bool is_excluded(const wire::ImageSearch& search, const wire::ImageOffer& offer) {
  return (search.needs_root && !is_root(offer)) ||
         std::ranges::find(search.excluded, offer.node) != search.excluded.end();
}

std::optional<Assignment> choose_source(const Tree& tree, NodeId node,
                                        const wire::ImageSearch& search) {
  std::map<NodeId, size_t> children;
  for (const auto& [id, offer] : tree) {
    if (id != node) ++children[offer.source];
  }
  std::optional<Assignment> best;
  std::array<size_t, 4> best_cost{};
  for (const auto& [id, offer] : tree) {
    size_t depth = 0;
    const wire::ImageOffer* root = find_root(tree, id, node, depth);
    if (root == nullptr || is_excluded(search, offer)) continue;
    const size_t load = children[id];
    const std::array cost{slowness(search, id), load < kFanOut ? 0 : load, depth, load};
    if (best && cost >= best_cost) continue;
    best = Assignment{&offer, root};
    best_cost = cost;
  }
  return best;
}

}  // namespace es::distribution
