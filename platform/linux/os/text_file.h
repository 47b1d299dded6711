#pragma once
// Reads the text files that users write, as editors of all systems save them. It guesses no
// encoding, because a wrong guess would silently change a password.

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace es::os {

// Returns all lines, without their ends and without a byte order mark, which joined files also have
// in the middle. A line ends with LF or CRLF, or with CR if there is no LF. They point into `bytes`.
std::vector<std::string_view> text_lines(std::string_view bytes);

// Errors: kInvalid, with the cure and without the text, if it is in UTF-16 or is no valid UTF-8.
Status check_encoding(std::string_view line);

// Returns the text_lines() with LF as their end. Errors: those of check_encoding(), after `name` and
// the number of the line.
Result<std::string> plain_text(std::string_view bytes, const std::string& name);

// Returns the plain_text() of a file. Errors: kNotFound, kIo, kLimit, kInvalid.
Result<std::string> read_text_file(const std::string& path, size_t max_bytes);

}  // namespace es::os
