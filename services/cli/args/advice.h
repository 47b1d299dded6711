#pragma once
// Advice for users who try a Docker command that edgeswarm lacks.

#include <string_view>

namespace es::cli {

// Returns what to use instead of a Docker command that edgeswarm lacks, such as "run" or "network
// connect". Returns "" for any other `command`.
std::string_view advice_for_docker_command(std::string_view command);

}  // namespace es::cli
