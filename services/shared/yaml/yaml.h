#pragma once
// Parses a YAML document with libyaml into a tree that records the location of each value. Replaces
// aliases by copies, and applies merge keys ("<<").

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace es::yaml {

// Limit for a compose file, `.env`, and the file of a secret or config. Must not be below the
// daemon's limit for a config. An error message names this limit.
constexpr size_t kMaxFileBytes = 1 << 20;

struct Value {
  enum class Kind : uint8_t { kNull, kScalar, kSequence, kMapping };

  Kind kind = Kind::kNull;
  bool is_quoted = false;
  bool overrides = false;     // it has the tag !override, or is null because of !reset
  bool has_variable = false;  // interpolate() has put the value of a variable into the text
  uint32_t line = 0;
  std::shared_ptr<const std::string> file;
  std::string key;   // in the parent mapping
  std::string path;  // "services.web.ports"
  std::string text;  // also of numbers and booleans
  std::vector<Value> children;

  explicit operator bool() const { return kind != Kind::kNull; }
  // Returns the child with this key, or null if there is none or this is not a mapping.
  const Value* find(std::string_view name) const;
  Value* find(std::string_view name);
  // Removes the child with this key, if this is a mapping that has one.
  void erase(std::string_view name);
  // Looks up a dotted path such as "deploy.mode". A missing value has the kind kNull.
  const Value& operator[](std::string_view names) const;

  // Prefixes `message` with the location of this value: "compose.yaml:7: services.web.ports: ".
  std::string diagnostic(std::string_view message) const;
  Error make_error(std::string_view message) const { return invalid(diagnostic(message)); }
};

// Parses `text`; `file` is its name in messages. Errors: kInvalid, also if the document is too
// large, too deep, or has too many aliases. With `repeated`, a key below the second level may be
// defined again: the last one counts, and the error's message is appended there.
Result<Value> read_yaml(std::string_view text, const std::string& file,
                        std::vector<std::string>* repeated = nullptr);
// Serializes `document` so that read_yaml() and interpolate() reproduce the same tree.
std::string write_yaml(const Value& document);

}  // namespace es::yaml
