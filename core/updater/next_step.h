#pragma once
// The updater: it gives a site the newest bundle of a channel, a stick or a file
// (docs/internals/design/bundles.md#the-updater). All its decisions are this one function. Its
// host, on a board or in the simulator, runs this loop:
//
//     for (;;) {
//       const Facts facts = look();
//       const Decision next = next_step(facts, memory);
//       if (std::holds_alternative<Done>(next.step)) break;
//       memory.note(facts, next.step, run(next.step));
//     }

#include "core/updater/memory.h"

namespace es::updater {

// Returns what to do next, and advances `memory`. Pre: the last step has been noted, and was not Done.
Decision next_step(const Facts& facts, Memory& memory);

}  // namespace es::updater
