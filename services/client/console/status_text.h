#pragma once
// The screen of `status`.

#include <cstdint>
#include <string>

#include "services/shared/schema/overview.h"

namespace es::client {

// Returns at most `rows` lines, if that is at least 8. Problems come first, and equal ones of several
// objects become one. Nodes and services share the remaining lines, those with problems first.
// Without `rows`, nothing is left out. Only a word or command that is longer exceeds `columns`.
// Pre: the overview has its problems.
std::string status_text(const schema::Overview& overview, size_t columns, size_t rows = SIZE_MAX);

}  // namespace es::client
