#pragma once
// The keys of the Compose specification, and what a stack does with each. This table decides which
// keys a file may have, and docs/guide/reference/compose-keys.md is made from it.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "services/client/compose/yaml.h"

namespace es::client::compose {

enum class Support : uint8_t {
  kSupported,
  kTranslated,  // to the nearest setting that a service has
  kIgnored,     // with a warning
  kRefused,
};

struct KeyGroup {
  // The path of the mapping that has the keys, without the names that the user chooses:
  // "services.ports". Empty: the top level.
  const char* section;
  const char* keys;  // as for check_keys(); ignored and refused keys may have any value
  Support support = Support::kSupported;
  const char* note = "";  // for ignored and refused keys, also the end of the message
};

// The groups of one section are adjacent.
std::span<const KeyGroup> key_groups();

// Checks that `map` is null, or a mapping with only "x-…" and the keys of `section`. Adds a warning
// for each ignored key. Errors: kInvalid, also for a refused key.
Status check_section(const Value& map, std::string_view section,
                     std::vector<std::string>& warnings);

}  // namespace es::client::compose
