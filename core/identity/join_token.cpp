#include "core/identity/join_token.h"

#include <cstdint>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "core/identity/base32.h"
#include "core/identity/packed_address.h"
#include "core/wire/codec.h"

namespace es::identity {

namespace {

constexpr std::string_view kFamily = "ESWTKN-";
constexpr std::string_view kPrefix = "ESWTKN-1-";
constexpr size_t kChecksumBytes = 4;
constexpr size_t kMaxBodyBytes = 255;

// The content of a token, with packed addresses (packed_address.h).
struct TokenBody {
  NodeRole role = NodeRole::kWorker;
  std::string ca_digest;
  std::string secret;
  std::vector<std::string> managers;

  static constexpr auto kFields = field_list(
      field(1, "Role", &TokenBody::role), field(2, "CADigest", &TokenBody::ca_digest),
      field(3, "Secret", &TokenBody::secret), field(4, "Managers", &TokenBody::managers));
};

// CRC-32 as in IEEE 802.3 §3.2.9, bit by bit: tokens are short and rare.
std::string checksum(std::string_view bytes) {
  uint32_t crc = 0xffffffff;
  for (const char byte : bytes) {
    crc ^= static_cast<uint8_t>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0xedb88320 : 0);
  }
  crc = ~crc;
  std::string out;
  for (int shift = 0; shift < 32; shift += 8) out.push_back(static_cast<char>(crc >> shift));
  return out;
}

Error not_a_token(std::string_view text) {
  if (text.starts_with("SWMTKN-")) {
    return invalid(
        "this is a Docker Swarm token; run `edgeswarm join-token worker` on a manager of the "
        "edgeswarm cluster to get a token");
  }
  if (text.starts_with(kFamily)) {
    const size_t end = text.find('-', kFamily.size());
    const std::string_view version = text.substr(kFamily.size(), end - kFamily.size());
    if (end != std::string_view::npos && !version.empty() && version.size() <= 4 &&
        version.find_first_not_of("0123456789") == std::string_view::npos) {
      return invalid("tokens of version " + std::string(version) +
                     " are not supported; install the version of edgeswarm that the cluster uses");
    }
  }
  return invalid("not a join token (it must begin with " + std::string(kPrefix) +
                 "); run `edgeswarm join-token worker` on a manager to get one");
}

Error incomplete() { return invalid("the token is incomplete; copy all of it"); }
Error mistyped(const std::string& where) {
  return invalid("the token is mistyped" + where + "; copy it again");
}

// The bytes of the body, with size and checksum verified. `text` is the token without the prefix.
Result<std::string> unwrap(std::string_view text) {
  for (size_t i = 0; i < text.size(); ++i) {
    if (base32_value(text[i]) < 0) {
      return mistyped(": character " + std::to_string(kPrefix.size() + i + 1) + " is invalid");
    }
  }
  if (text.size() < base32_length(1)) return incomplete();
  const auto body_bytes =
      static_cast<size_t>(base32_value(text[0]) << 3 | base32_value(text[1]) >> 2);
  const size_t expected = base32_length(1 + body_bytes + kChecksumBytes);
  if (text.size() < expected) return incomplete();
  if (text.size() > expected)
    return invalid("the token is too long; copy the token and nothing else");
  const auto bytes = base32_decode(text);
  if (!bytes) return mistyped("");
  const std::string_view sized = std::string_view(*bytes).substr(0, 1 + body_bytes);
  if (checksum(sized) != std::string_view(*bytes).substr(1 + body_bytes)) return mistyped("");
  return std::string(sized.substr(1));
}

}  // namespace

std::string JoinToken::to_string() const {
  ES_ASSERT(ca_digest.size() == kDigestBytes && secret.size() == kSecretBytes);
  TokenBody body{role, ca_digest, secret, {}};
  for (const SocketAddress& manager : managers) {
    if (body.managers.size() == kMaxTokenAddresses) break;
    if (auto packed = pack_address(manager)) body.managers.push_back(*std::move(packed));
  }
  const std::string encoded = wire::encode(body);
  ES_ASSERT(encoded.size() <= kMaxBodyBytes);
  const std::string sized = static_cast<char>(encoded.size()) + encoded;
  return std::string(kPrefix) + base32_encode(sized + checksum(sized));
}

Result<JoinToken> JoinToken::parse(std::string_view text) {
  text = trimmed(text);
  if (!text.empty() && kPrefix.starts_with(text)) return incomplete();
  if (!text.starts_with(kPrefix)) return not_a_token(text);
  ES_TRY(const std::string bytes, unwrap(text.substr(kPrefix.size())));

  // The checksum is correct, so this is not a typing error. The token was created with different
  // rules.
  const Error unreadable =
      invalid("this version of edgeswarm cannot read the token, although it is complete");
  const auto body = wire::decode<TokenBody>(bytes);
  if (!body || body->role > NodeRole::kManager || body->ca_digest.size() != kDigestBytes ||
      body->secret.size() != kSecretBytes || body->managers.size() > kMaxTokenAddresses) {
    return unreadable;
  }
  JoinToken token{body->role, body->ca_digest, body->secret, {}};
  for (const std::string& packed : body->managers) {
    auto address = unpack_address(packed);
    if (!address) return unreadable;
    token.managers.push_back(*std::move(address));
  }
  return token;
}

}  // namespace es::identity
