#pragma once
// Searches for a valid order of one object's operations (checker.h).

#include <cstdint>
#include <vector>

#include "tests/linearizability/checker.h"
#include "tests/linearizability/model.h"

namespace es::linearizability {

struct SearchResult {
  Finding finding = Finding::kLinearizable;
  uint64_t states = 0;
  std::vector<size_t> longest;  // the longest order that was tried, as indexes of operations
};

// Stops with kUndecided after `max_states` states.
SearchResult search(const std::vector<Operation>& operations, uint64_t max_states);

}  // namespace es::linearizability
