#pragma once
// Repairs a board whose daemon is dead, or ends at each start, with a newer program from a channel
// (docs/decisions/0105). The rest of that bundle follows in the usual way, once the daemon runs.

#include <string>

#include "services/onboard/updater/channels.h"

namespace es::client::channel {

// Call this at each run of the timer in which the daemon does not answer. Returns true if it has
// installed a program, whose trial is the daemon's next start. Errors: kInvalid if the program does
// not run; those of the servers and the disk.
Result<bool> repair_program(const Console& console, const ChannelOptions& options,
                            const std::string& run_dir);

// Call this at each run of the timer in which the daemon answers.
void end_repair(const std::string& run_dir);

}  // namespace es::client::channel
