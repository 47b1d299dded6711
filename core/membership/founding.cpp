#include "core/membership/founding.h"

#include <string>

namespace es::membership {

Result<Founding> decide_founding(const RollCall& heard, size_t board_count) {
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
