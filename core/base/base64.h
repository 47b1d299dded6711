#pragma once
// Base64 with padding (RFC 4648 §4).

#include <optional>
#include <string>
#include <string_view>

namespace es {

std::string base64(std::string_view bytes);
// Decodes `text`. Skips line breaks, as Go does. Returns nothing for invalid text.
std::optional<std::string> from_base64(std::string_view text);

}  // namespace es
