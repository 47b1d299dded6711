#pragma once
// SignedKeyList: the list of the keys that may sign bundles, as the cluster stores it and passes it
// on (docs/internals/design/security.md#the-root-key). The core only orders lists. Each board
// verifies the text against its own root key.

#include <cstddef>
#include <cstdint>
#include <string>

#include "core/base/fields.h"

namespace es {

// This must fit the first line of a bundle whose list has bundle::kMaxListedKeys keys.
constexpr size_t kMaxKeyListBytes = 5 << 10;

// The document of GET and POST /key-list.
struct SignedKeyList {
  uint64_t version = 0;   // 0: there is no list
  std::string text = {};  // one line without its line feed (docs/internals/formats/bundle.md)

  static constexpr auto kFields = field_list(field(1, "Version", &SignedKeyList::version),
                                             field(2, "Text", &SignedKeyList::text));
  bool operator==(const SignedKeyList&) const = default;
};

// How the list of a node differs from that of its cluster. Usually, it does not.
struct KeyListReport {
  SignedKeyList newer = {};  // its own, if that is newer: the cluster may be from an old backup
  bool is_behind = false;    // it could not verify or store the cluster's

  static constexpr auto kFields = field_list(field(1, "Newer", &KeyListReport::newer),
                                             field(2, "Behind", &KeyListReport::is_behind));
  bool operator==(const KeyListReport&) const = default;
};

}  // namespace es
