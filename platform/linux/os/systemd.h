#pragma once
// Tells systemd about the state of this service. See sd_notify(3) and sd_watchdog_enabled(3).

#include <optional>
#include <string_view>

#include "core/base/time.h"

namespace es::os {

// `lines`: "READY=1". Does nothing if systemd has not asked for it. Never blocks.
void notify_systemd(std::string_view lines);

// systemd restarts the service after this time without "WATCHDOG=1". Empty: it does not.
std::optional<Duration> watchdog_timeout();

}  // namespace es::os
