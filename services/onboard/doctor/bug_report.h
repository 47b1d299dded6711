#pragma once
// The text of `doctor --report`: what a developer who has no such board needs to know about it.

#include <string>
#include <vector>

#include "services/client/doctor/report.h"

namespace es::client {

// `checks` is the output of the checks that have filled `report`. Takes up to half a minute, and
// writes 32 MiB to the data directory to measure the card.
std::string bug_report(Report& report, const std::string& checks);

// Replaces join tokens, unlock keys, the credentials in URLs, and each of `secrets` that is not empty.
std::string without_secrets(std::string text, const std::vector<std::string>& secrets);

// Cuts a line of the daemon's log before the first field that could quote a task. Messages are constants.
std::string_view without_free_fields(std::string_view line);

}  // namespace es::client
