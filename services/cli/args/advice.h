#pragma once
// Advice for users who mistyped a word, or used a Docker command.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace es::cli {

// Returns the candidate that is closest to `given`, for "did you mean" hints. Returns nothing if
// more than a third of `given` (at least one character) would have to change.
std::optional<std::string> closest_match(std::string_view given,
                                         const std::vector<std::string>& candidates);

// Returns what to use instead of a Docker command that edgeswarm lacks, such as "run" or "network
// connect". Returns "" for any other `command`.
std::string_view advice_for_docker_command(std::string_view command);

}  // namespace es::cli
