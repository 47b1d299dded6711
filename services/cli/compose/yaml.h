#pragma once
// Reads a YAML document with libyaml into a tree that knows where each value comes from. Replaces
// aliases by copies, and applies merge keys ("<<").

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace es::cli::compose {

constexpr size_t kMaxFileBytes = 1 << 20;

struct Value {
  enum class Kind : uint8_t { kNull, kText, kList, kMap };

  Kind kind = Kind::kNull;
  bool is_quoted = false;
  uint32_t line = 0;
  std::shared_ptr<const std::string> file;
  std::string key;   // in a map
  std::string path;  // "services.web.ports"
  std::string text;  // also of numbers and booleans
  std::vector<Value> children;

  explicit operator bool() const { return kind != Kind::kNull; }
  // Null unless this is a map with that key.
  const Value* find(std::string_view name) const;
  // "deploy.mode". A value that is missing has the kind kNull.
  const Value& operator[](std::string_view names) const;

  // "compose.yaml:7: services.web.ports: " and the sentence
  std::string say(std::string_view sentence) const;
  Error wrong(std::string_view sentence) const { return invalid(say(sentence)); }
};

// Errors: kInvalid, also if the document is too large, too deep, or has too many aliases.
Result<Value> read_yaml(std::string_view text, const std::string& file);
// read_yaml() and interpolate() turn the result into the same tree.
std::string write_yaml(const Value& document);

}  // namespace es::cli::compose
