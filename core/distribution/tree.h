#pragma once
// Tree: who has an image, and who fetches it from whom. Its roots have the image or pull it from
// the registry; every other node passes on what it receives from its source.

#include <cstddef>
#include <map>
#include <optional>

#include "core/wire/image_exchange.h"

namespace es::distribution {

// By node. The sources are what nodes have said, so they may lead nowhere, or in a circle.
using Tree = std::map<NodeId, wire::ImageOffer>;

// Nodes that share the uplink of one source. Two make a tree of seven levels for 100 nodes; each
// level adds only the time of one segment.
constexpr size_t kFanOut = 2;

// Whether the node's data is its own or the registry's, rather than another node's.
inline bool is_root(const wire::ImageOffer& offer) { return offer.source.empty(); }

// 0 if the search does not call the node slow; otherwise, the higher the slower.
size_t slowness(const wire::ImageSearch& search, NodeId node);
// Whether the search rules out the node.
bool is_excluded(const wire::ImageSearch& search, const wire::ImageOffer& offer);

struct Assignment {
  const wire::ImageOffer* source = nullptr;  // both point into the tree
  const wire::ImageOffer* root = nullptr;
};

// Chooses a source whose data comes from a root, and not through `node`, so that no cycle forms.
// Prefers one that is not slow, then one that serves fewer than kFanOut others, then one near its
// root. Returns nothing if there is none.
std::optional<Assignment> choose_source(const Tree& tree, NodeId node,
                                        const wire::ImageSearch& search);

}  // namespace es::distribution
