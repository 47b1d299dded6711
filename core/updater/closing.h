#pragma once
// The end of a run: what it records in the channel's row, and what it says. The timer is silent about
// what is no news, and a run that finds nothing new writes nothing.

#include "core/updater/situation.h"

namespace es::updater {

struct Ending {
  enum class Kind : uint8_t {
    kPostponed,
    kCurrent,  // The site has the bundle, or the leader works on it.
    kApplied,
    kRefused,     // The source has no acceptable file.
    kNewFault,    // The bundle waits or has failed.
    kKnownFault,  // The same, and an earlier run has said so.
    kOthersTurn,
    kError,  // This is no verdict, and becomes a problem only if it lasts.
  };
  Kind kind = Kind::kCurrent;
  Error error = {};  // For kCurrent and kApplied, only its message counts, which may be empty.
};

// Appends a step to those that end the run.
void add_closing_step(Situation& now, Step step);
// Appends the steps that remove the download, and end this manager's claim.
void give_up_claim(Situation& now);
// Appends the last steps, and begins Phase::kClosing.
void close_run(Situation& now, const Ending& ending);

}  // namespace es::updater
