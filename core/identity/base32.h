#pragma once
// Bytes as text that people can read aloud: Crockford's base 32 (without i, l, o and u; accepts
// upper and lower case, and similar-looking characters). Each character has exactly five bits, so
// the checksum of a token always detects a single wrong character.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace es::identity {

std::string base32_encode(std::string_view bytes);
// Returns nothing for a character outside the alphabet, or if the unused bits at the end are not
// zero.
std::optional<std::string> base32_decode(std::string_view text);

// Returns the value of a character, 0 to 31; -1 if it is not in the alphabet.
int base32_value(char c);

constexpr size_t base32_length(size_t bytes) { return (bytes * 8 + 4) / 5; }

}  // namespace es::identity
