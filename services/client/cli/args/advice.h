#pragma once
// Advice for users who type a command that edgeswarm lacks.

#include <string>
#include <string_view>

namespace es::client::cli {

// Returns what to use instead of a command of Docker, Compose, kubectl or systemctl, such as "run"
// or "service restart". Returns "" for any other `command`.
std::string advice_for(std::string_view command);

// Returns the command or noun of which `command` (one or two words) is probably a misspelling, or
// a part: "service ls" for "service lz", "stack deploy" for "deploy". Returns "" if there is none.
std::string similar_command(std::string_view command);

}  // namespace es::client::cli
