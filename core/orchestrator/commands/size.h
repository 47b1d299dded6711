#pragma once
// Checks the size of objects in requests. An object must fit into one log change, together with
// what belongs to it. Objects that are too large are refused immediately, before they can delay
// other requests.

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// Returns the encoded size of a command, before the object that it changes is known. Errors:
// kInvalid, with the name of the object, its size and the limit.
Result<size_t> checked_size(const Command& command);

// Each returns the encoded size of the object as the command leaves it. Errors: kInvalid above
// state::kMaxObjectBytes, or if a list is too long to decode.
Result<size_t> checked_size(const Service& service);
Result<size_t> checked_size(const Node& node);
Result<size_t> checked_size(const Cluster& cluster);

// Adds the growth to the size of the tables, or returns kLimit above `bound_bytes`. A new or
// lagging manager receives the tables as one snapshot, which has a limited size. Commands that
// shrink the tables are never refused.
Status reserve_state_bytes(const CommandContext& context, int64_t growth_bytes, size_t bound_bytes);

}  // namespace es::orchestrator
