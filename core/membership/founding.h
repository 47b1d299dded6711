#pragma once
// Founding: whether the first board of a site creates its cluster (docs/decisions/0074). Silence
// does not show that there is no cluster, because its boards may be off. A majority of boards that
// are in none does: the cluster was founded by a majority, too.

#include <cstddef>

#include "core/base/result.h"

namespace es::membership {

// What the first board has heard in one search of the LAN.
struct RollCall {
  bool has_manager = false;  // of the site's cluster
  // A copy of the first card is waiting, too, and has the lower address.
  bool has_prior_copy = false;
  size_t waiting_count = 0;  // other boards that have a token of the site, and are in no cluster
};

enum class Founding { kCreate, kJoin };

constexpr size_t majority_of_boards(size_t board_count) { return board_count / 2 + 1; }

// `board_count` includes the first board. Errors: kUnavailable, which says what it waits for.
Result<Founding> decide_founding(const RollCall& heard, size_t board_count);

}  // namespace es::membership
