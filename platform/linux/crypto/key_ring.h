#pragma once
// KeyRing: the current gossip keys. Messages are encrypted with the newest key. The older keys
// decrypt messages from nodes that do not have the newest one yet.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/crypto/aead.h"

namespace es::crypto {

class KeyRing {
 public:
  // As in Docker Swarm. A message that no key opens costs this many attempts.
  static constexpr size_t kMaxKeys = 3;

  // Keys of 16 bytes, newest first. Errors: kInvalid for no key, too many, or a key of a wrong
  // size.
  static Result<KeyRing> make(const std::vector<std::string>& keys);

  std::string seal(std::string_view plain, std::string_view associated) const;
  // Errors: kCorrupt if no key opens it.
  Result<std::string> open(std::string_view sealed, std::string_view associated) const;

 private:
  explicit KeyRing(std::vector<Aead> keys) : keys_(std::move(keys)) {}

  std::vector<Aead> keys_;
};

}  // namespace es::crypto
