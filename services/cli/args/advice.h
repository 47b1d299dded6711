#pragma once
// Advice for users who mistyped a word, or used a Docker command.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace es::cli {

// Returns the most similar candidate, or nothing if none is close.
std::optional<std::string> nearest(std::string_view given,
                                   const std::vector<std::string>& candidates);

// `command` is "swarm init", "ps", "image pull". Returns "" if this is not a Docker command.
std::string_view advice_for_docker_command(std::string_view command);

}  // namespace es::cli
