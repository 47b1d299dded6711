#pragma once
// The unlock key of autolock as users see it: Docker Swarm's prefix, then base 64 without padding.

#include <optional>
#include <string>
#include <string_view>

#include "core/base/base64.h"
#include "core/model/cluster.h"

namespace es {

constexpr std::string_view kUnlockKeyPrefix = "SWMKEY-1-";

// Returns an empty text for an empty key.
inline std::string format_unlock_key(std::string_view key) {
  std::string text = base64(key);
  std::erase(text, '=');
  return text.empty() ? text : std::string(kUnlockKeyPrefix) + text;
}

// Returns kUnlockKeyBytes bytes, or nothing if `text` is not a key.
inline std::optional<std::string> parse_unlock_key(std::string_view text) {
  if (!text.starts_with(kUnlockKeyPrefix)) return std::nullopt;
  auto key = from_base64(std::string(text.substr(kUnlockKeyPrefix.size())) + "=");
  if (key && key->size() != kUnlockKeyBytes) key.reset();
  return key;
}

}  // namespace es
