#pragma once
// Reports the state of this service to systemd. See sd_notify(3) and sd_watchdog_enabled(3).

#include <optional>
#include <string_view>

#include "core/base/time.h"

namespace es::os {

// Sends assignments such as "READY=1", one per line. Does nothing without $NOTIFY_SOCKET. Never
// blocks.
void notify_systemd(std::string_view lines);

// Returns the time without "WATCHDOG=1" after which systemd restarts the service; nothing if the
// watchdog is off.
std::optional<Duration> watchdog_timeout();

// True if systemd has connected this descriptor to the journal ($JOURNAL_STREAM, systemd.exec(5)).
bool is_journal_stream(int file);

}  // namespace es::os
