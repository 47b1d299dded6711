#pragma once
// Founding: whether the first board of a site creates its cluster
// (docs/internals/design/boards.md#new-sites). Silence does not show that there is no cluster,
// because its boards may be off. A majority of boards that are in none does: the cluster was
// founded by a majority, too.

#include <cstddef>
#include <string>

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
inline Result<Founding> decide_founding(const RollCall& heard, size_t board_count) {
  if (heard.has_manager) return Founding::kJoin;
  if (heard.has_prior_copy)
    return unavailable("another board has a copy of this card, and goes first");
  const size_t new_count = heard.waiting_count + 1;
  if (new_count >= majority_of_boards(board_count)) return Founding::kCreate;
  return unavailable("no manager of this site answers, and only " + std::to_string(new_count) +
                     " of its " + std::to_string(board_count) +
                     " boards are on and new; switch on the others");
}

}  // namespace es::membership
