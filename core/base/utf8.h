#pragma once
// Reads UTF-8 text character by character.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace es {

constexpr uint32_t kNoCharacter = UINT32_MAX;

struct CodePoint {
  uint32_t value = kNoCharacter;  // kNoCharacter: not a valid character
  size_t size = 1;
};

// The first character (RFC 3629: shortest form only, no surrogates). Pre: not empty.
CodePoint first_character(std::string_view text);

// Cuts a long text between two characters and adds "...", for an error message.
std::string shortened(std::string_view text, size_t most_bytes = 128);

}  // namespace es
