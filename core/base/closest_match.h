#pragma once
// Suggests a word for one that was mistyped.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace es {

// Returns the candidate that is closest to `given`, for "did you mean" hints. Returns nothing if
// more than a third of `given` (at least one character) would have to change.
std::optional<std::string> closest_match(std::string_view given,
                                         const std::vector<std::string>& candidates);

// Whether one insertion, deletion, replacement or swap of neighbours, or none, makes the words equal.
bool is_within_one_edit(std::string_view one, std::string_view other);

}  // namespace es
