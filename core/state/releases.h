#pragma once
// What the tables say about the releases of a stack.

#include "core/state/draft.h"

namespace es::state {

// Returns the oldest first.
Releases releases_of(const Draft& draft, const std::string& stack);

// Returns true if the service has got its specification from a rollback of any kind.
bool has_spec_from_rollback(const Draft& draft, const Service& service);

}  // namespace es::state
