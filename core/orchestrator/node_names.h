#pragma once
// A name selects one node (docs/internals/design/consensus.md#node-names). The node that has a name
// keeps it. Another board with that host name gets a suffix from its ID, until the name is free.
// Names are compared without regard to case, as constraints compare them.

#include <string>

#include "core/base/result.h"
#include "core/state/draft.h"
#include "core/state/liveness.h"

namespace es::orchestrator {

// Returns the node, other than `except`, that `name` selects; null if there is none.
state::Ref<Node> holder_of_name(const state::Draft& draft, const std::string& name, NodeId except);

// Errors: kConflict, with the remedy, if claim_name() would give `node` a suffix. A name is no
// error if its node has not reported since a restore.
Status check_name_is_free(const state::Draft& draft, const Node& node);

// Adds a suffix to node.description.hostname, which is what the board has reported, if another node has
// that name. A node that an interrupted join of the same board has left behind gets the suffix instead.
// The caller puts `node` into the draft.
void claim_name(state::Draft& draft, Node& node);

// Gives `node` a suffix, whether or not its name is taken.
void add_name_suffix(const state::Draft& draft, Node& node);

// Takes the suffix from the nodes whose names have become free. Of several, a ready one goes first.
void remove_name_suffixes(state::Draft& draft, const state::Liveness& liveness);

}  // namespace es::orchestrator
