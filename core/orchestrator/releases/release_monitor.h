#pragma once
// ReleaseMonitor: watches the services that one release has changed, and gives each its verdict. A
// new leader begins with an empty one, and so monitors the open services again.

#include "core/orchestrator/releases/release_view.h"
#include "core/orchestrator/slot.h"

namespace es::orchestrator {

class ReleaseMonitor {
 public:
  enum class Verdict { kOpen, kPassed, kFailed };

  // Call this once in each round, before judge().
  void observe(const Round& round, const ReleaseView& view);

  // Call this before the service is reconciled, because a failure counts only until its task has
  // been replaced. A member passes only once. Pre: it has had its turn.
  Verdict judge(Round& round, const StackRelease& release, const ReleaseView& view, size_t index);

 private:
  struct Watch {
    std::optional<Instant> starting_until;  // when it was last seen starting; kNever: it still is
    Instant ready_since = kNever;
    Instant passed_at = kNever;
    Instant unhealthy_since = kNever;
    std::map<SlotKey, std::set<TaskId>> ends;  // at most kMaxEndsPerSlot for a slot
    std::set<SlotKey> failed_slots;
  };

  bool may_lack_another(const Round& round, const StackRelease& release, const ReleaseView& view,
                        size_t index, bool is_new) const;

  std::vector<Watch> watches_;  // in the order of the release
};

}  // namespace es::orchestrator
