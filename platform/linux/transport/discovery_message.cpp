#include "platform/linux/transport/discovery_message.h"

#include "core/base/assert.h"
#include "core/base/big_endian.h"
#include "core/wire/codec.h"
#include "platform/linux/crypto/random.h"

namespace es::transport {

namespace {

// Kind, then the length of the body (two bytes, big-endian), the body, and zeroes.
constexpr std::string_view kQueryKind = "edgeswarm?1 ";
constexpr std::string_view kReplyKind = "edgeswarm!1 ";
constexpr size_t kLengthSize = 2;
constexpr size_t kMaxBodyBytes = kDiscoverySize - kQueryKind.size() - kLengthSize;
constexpr size_t kPrefixSize = 8;
constexpr size_t kNonceBytes = 16;

std::string datagram(std::string_view kind, const std::string& body) {
  ES_ASSERT(body.size() <= kMaxBodyBytes);
  std::string bytes(kind);
  append_big_endian(body.size(), kLengthSize, bytes);
  bytes += body;
  bytes.resize(kDiscoverySize);
  return bytes;
}

std::optional<std::string_view> body_of(std::string_view bytes, std::string_view kind) {
  if (bytes.size() != kDiscoverySize || !bytes.starts_with(kind)) return std::nullopt;
  bytes.remove_prefix(kind.size());
  const auto size = static_cast<size_t>(read_big_endian(bytes.substr(0, kLengthSize)));
  if (size > kMaxBodyBytes) return std::nullopt;
  return bytes.substr(kLengthSize, size);
}

}  // namespace

DiscoveryQuery make_query(const crypto::Digest& ca_digest) {
  return {std::string(crypto::view(ca_digest).substr(0, kPrefixSize)),
          crypto::random_bytes(kNonceBytes)};
}

std::string encode_query(const DiscoveryQuery& query) {
  return datagram(kQueryKind, wire::encode(query));
}

std::string encode_reply(DiscoveryReply reply) {
  if (reply.managers.size() > kMaxDiscoveryAddresses) reply.managers.resize(kMaxDiscoveryAddresses);
  return datagram(kReplyKind, wire::encode(reply));
}

std::optional<DiscoveryQuery> decode_query(std::string_view bytes) {
  const auto body = body_of(bytes, kQueryKind);
  if (!body) return std::nullopt;
  auto query = wire::decode<DiscoveryQuery>(*body);
  if (!query.ok() || query->digest_prefix.size() != kPrefixSize ||
      query->nonce.size() != kNonceBytes)
    return std::nullopt;
  return std::move(query).value();
}

std::optional<DiscoveryReply> decode_reply(std::string_view bytes) {
  const auto body = body_of(bytes, kReplyKind);
  if (!body) return std::nullopt;
  auto reply = wire::decode<DiscoveryReply>(*body);
  if (!reply.ok() || reply->managers.size() > kMaxDiscoveryAddresses) return std::nullopt;
  for (const SocketAddress& manager : reply->managers) {
    if (!is_numeric_ip(manager.ip) || manager.port == 0) return std::nullopt;
  }
  return std::move(reply).value();
}

}  // namespace es::transport
