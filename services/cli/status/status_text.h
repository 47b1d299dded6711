#pragma once
// The screen of `status`.

#include <string>
#include <vector>

#include "services/cli/status/problems.h"

namespace es::cli {

// Returns at most `rows` lines, if that is at least 8. Problems come first, and equal ones of several
// objects become one. Nodes and services share the remaining lines, those with problems first.
// Without `rows`, nothing is left out. Only a word or command that is longer exceeds `columns`.
std::string status_text(const json::Json& overview, const std::vector<Problem>& problems,
                        size_t columns, size_t rows = SIZE_MAX);

}  // namespace es::cli
