#pragma once
// JoinToken: everything that a board needs to join, in one word: its role, the digest of the
// cluster's CA certificate, the join secret, and the addresses of the managers when the token was
// created.
//
//     ESWTKN-1-<base 32 of: size of the body (1 byte), body, CRC-32 of all before>
//
// The body uses the wire encoding (fields below). The checksum detects typing errors immediately,
// without asking a manager. It always detects a single wrong character or two swapped neighbours,
// because these are bursts of at most ten bits, and CRC-32 detects all bursts of up to 32 bits. The
// size distinguishes an incomplete token from a mistyped one.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/model/address.h"
#include "core/model/node.h"

namespace es::identity {

constexpr size_t kDigestBytes = 32;
constexpr size_t kSecretBytes = 16;
// The body with this many IPv6 addresses must fit into 255 bytes.
constexpr size_t kMaxTokenAddresses = 5;

struct JoinToken {
  NodeRole role = NodeRole::kWorker;
  std::string ca_digest;  // SHA-256 of the CA certificate (DER)
  std::string secret;
  // Control ports. May be empty or outdated: then the board searches the LAN.
  std::vector<SocketAddress> managers;

  bool operator==(const JoinToken&) const = default;

  // Pre: ca_digest and secret have their sizes. Omits managers beyond kMaxTokenAddresses, or
  // without a numeric address.
  std::string to_string() const;

  // Ignores white space around the token. Errors: kInvalid. The message says in one sentence what
  // is wrong and what to do.
  static Result<JoinToken> parse(std::string_view text);
};

}  // namespace es::identity
