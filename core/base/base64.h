#pragma once
// Base 64 encoding (RFC 4648 section 4).

#include <optional>
#include <string>
#include <string_view>

namespace es {

std::string base64(std::string_view bytes);
// Skips line breaks, as Go does. Returns nothing for any other invalid text.
std::optional<std::string> from_base64(std::string_view text);

}  // namespace es
