#pragma once
// Repeats the rounds of some TreeDiffers until their copies are crash-consistent, as of one instant.

#include <functional>

#include "platform/linux/mirrors/tree_differ.h"

namespace es::mirrors {

// How the writers of a tree are kept still for the last round. All functions may block.
class Writers {
 public:
  virtual ~Writers() = default;

  // The longest time for which they may be stopped; kNoPauseLimit if they stop for good.
  virtual Duration pause_limit() const = 0;
  // Returns when nothing writes, with the time at which that ends at the latest. Returns nothing if
  // they go on for now, which calls for another round.
  virtual Result<std::optional<Instant>> pause() = 0;
  // Fails if something may have written since pause().
  virtual Status resume() = 0;
};

constexpr Duration kNoPauseLimit{};

// The error for a round that takes longer than tasks may be frozen: kTimeout.
Error freeze_too_short(Duration limit);

// `sync` ends each round but the last, and returns when the copy has caught up. `is_consistent`: the
// copy is crash-consistent before the first round. Returns the time at which the tree was as the
// copy is. Errors: those of the differ, of `sync` and of `writers`; freeze_too_short().
Result<Instant> run_rounds(const std::vector<TreeDiffer*>& differs,
                           const std::function<Status()>& sync, bool is_consistent,
                           Writers& writers);

}  // namespace es::mirrors
