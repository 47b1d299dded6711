#pragma once
// The patterns of Docker's filters: regular expressions for names, and globs for images. Matching
// takes time in proportion to the length of the pattern times that of the text.

#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::daemon::api {

// Returns true if a part of `text` matches. Only its first 511 bytes count. The syntax is that of
// RE2 for ASCII: . [a-z] [^a] \d \w ^ $ | ( ) and, after a character, * + ?. A group can take only
// "?". Errors: kInvalid for other syntax, whatever the text is.
Result<bool> search_pattern(std::string_view pattern, std::string_view text);

// Converts a pattern of Go's path.Match, in which "*" and "?" match no "/".
std::string pattern_of_glob(std::string_view glob);

}  // namespace es::daemon::api
