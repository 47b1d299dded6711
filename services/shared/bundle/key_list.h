#pragma once
// Which keys may sign bundles: those of a board's settings, until its root key has signed a list of
// them (docs/internals/formats/bundle.md). A key is named by the digest of its public part.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/crypto/private_key.h"

namespace es::bundle {

// This limit is part of the format. Each bundle has the whole list in its header.
constexpr size_t kMaxListedKeys = 64;

struct KeyList {
  uint64_t version = 0;  // 0: there is no list, and all other members are empty
  std::vector<std::string> keys = {};
  std::string root_key = {};  // that has signed it
  std::string text = {};      // one line, without a line feed

  bool has(std::string_view key) const;
};

// Pre: `version` is not 0; `keys` has 1 to kMaxListedKeys digests.
KeyList sign_key_list(uint64_t version, std::vector<std::string> keys,
                      const crypto::PrivateKey& root_key);

// Verifies `text`, and then parses it. An empty `root_key` accepts any signer. Errors: kCorrupt,
// kUnauthorized; the caller puts the name of a file before the message.
Result<KeyList> parse_key_list(std::string_view text, std::string_view root_key);

// Trust: all that a board knows about who may sign its bundles.
struct Trust {
  std::vector<std::string> bundle_keys = {};  // they count only for a bundle without a list
  std::string root_key = {};                  // empty: the board ignores lists
  KeyList key_list = {};                      // the newest that the board has seen

  // Decides on a bundle of `signer` that has the list `list_text`, which may be empty. Returns the
  // list, if it counts on this board. Errors: as for parse_key_list().
  Result<KeyList> check(const std::string& signer, std::string_view list_text) const;
};

}  // namespace es::bundle
