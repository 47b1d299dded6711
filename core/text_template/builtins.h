#pragma once
// The predefined functions of Go's templates. JSON omits empty fields, so unlike in Go, nil counts
// as the zero value of whatever kind a function expects.

#include <string_view>

#include "core/text_template/dialect.h"

namespace es::text_template {

// Returns one of and, or, not, eq, ne, lt, le, gt, ge, len, index, slice, print, println and
// printf, or an empty function for any other name.
Function builtin_function(std::string_view name);

}  // namespace es::text_template
