#pragma once
// Makes text from other nodes, images and users safe for a terminal or a log.

#include <string>
#include <string_view>

namespace es {

// Makes untrusted text safe to print. Replaces characters that break a line, move the cursor,
// change the writing direction or are invisible with spaces, and bytes that are not UTF-8 with "?".
std::string one_line(std::string_view text);

// Makes a JSON document safe to print. Escapes the characters that one_line() replaces as \uXXXX,
// except newlines, so the values stay the same.
std::string printable_json(std::string_view document);

}  // namespace es
