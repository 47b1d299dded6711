#pragma once
// Decodes and truncates UTF-8 text.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace es {

constexpr uint32_t kInvalidCodePoint = UINT32_MAX;

struct CodePoint {
  uint32_t value = kInvalidCodePoint;  // kInvalidCodePoint: invalid UTF-8
  size_t size = 1;                     // of the encoding, in bytes
};

// Decodes the first code point (RFC 3629: shortest form only, no surrogates). Pre: `text` is not
// empty.
CodePoint first_code_point(std::string_view text);

bool is_utf8(std::string_view text);

// For error messages: truncates a text of more than `max_bytes` between two code points, and
// appends "...".
std::string shortened(std::string_view text, size_t max_bytes = 128);

}  // namespace es
