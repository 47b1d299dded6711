#pragma once
// The one path of a bundle, whatever its source: its settings, its program and its system, its images
// and its stacks. Each rule leaves its step out if that is done, so the next run finishes the work of
// one that was killed.

#include "core/updater/situation.h"

namespace es::updater {

// How an attempt ends.
struct AttemptEnd {
  enum class Kind : uint8_t {
    kComplete,
    kUnderWay,   // The leader rolls out the upgrade, and a later run applies the rest.
    kPostponed,  // The window has closed.
    kRefused,    // The file has turned out to be damaged, or its key is revoked.
    kFailed,
  };
  Kind kind = Kind::kComplete;
  Outcome outcome = {};  // for the last two
};

// Returns the next step of the run's attempt, or how that has ended.
std::variant<Step, AttemptEnd> continue_attempt(Situation& now);

// Returns whether the bundle needs a roll-out. Workers that have come after a roll-out of the same
// contents do not count. Errors: the bundle does not suit a node; kUnavailable while an earlier
// bundle rolls out the same contents.
Result<UpgradeNeed> upgrade_need(const Channel& row, const Bundle& bundle,
                                 const Versions& versions);

}  // namespace es::updater
