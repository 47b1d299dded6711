#pragma once
// The trial of a new program. The old program supervises it as its parent process, and stays
// installed meanwhile. So going back depends neither on the new program nor on systemd, and after a
// power cut, the old program is the one that starts (docs/internals/design/boards.md#upgrades).

#include <string_view>

#include "core/base/log.h"
#include "services/shared/config/settings.h"

namespace es::daemon {

// The line with which a daemon tells its supervisor that it has a leader; see sd_notify(3).
constexpr std::string_view kHasLeaderLine = "X_EDGESWARM_LEADER=1";

// Carries out or ends a change of the program, if one is in progress. If another program is the
// daemon from then on, this process becomes it. Returns false if a signal has asked the daemon to
// stop. Call it before there are threads.
bool supervise_trial(const config::Settings& settings, std::string_view unlock_key,
                     const Logger& log);

}  // namespace es::daemon
