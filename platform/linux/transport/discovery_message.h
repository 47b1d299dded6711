#pragma once
// The two datagrams of discovery. If none of the addresses in its token answers, a board asks the
// LAN for its cluster, and the managers of that cluster reply with their addresses. The replies are
// not trusted: the following TLS connection checks the digest of the authority.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/model/address.h"
#include "platform/linux/crypto/sha256.h"

namespace es::transport {

// Both datagrams have this size, so that an attacker who forges the sender cannot make a manager
// answer a small datagram with a large one.
constexpr size_t kDiscoverySize = 512;
constexpr size_t kMaxDiscoveryAddresses = 8;
constexpr uint16_t kDiscoveryPort = 2377;  // UDP; the control port is the same number on TCP
constexpr const char* kDiscoveryGroup = "239.255.77.46";  // RFC 2365 §6.1: a local scope

struct DiscoveryQuery {
  std::string
      digest_prefix;  // 8 bytes: enough to distinguish clusters, too few to learn the digest
  std::string nonce;  // 16 bytes

  static constexpr auto fields() {
    return field_list(field(1, "DigestPrefix", &DiscoveryQuery::digest_prefix),
                      field(2, "Nonce", &DiscoveryQuery::nonce));
  }
};

struct DiscoveryAnswer {
  std::string nonce;   // of the query
  std::string digest;  // of the cluster's authority
  std::vector<SocketAddress> managers;

  static constexpr auto fields() {
    return field_list(field(1, "Nonce", &DiscoveryAnswer::nonce),
                      field(2, "Digest", &DiscoveryAnswer::digest),
                      field(3, "Managers", &DiscoveryAnswer::managers));
  }
};

DiscoveryQuery make_query(const crypto::Digest& authority);
std::string encode_query(const DiscoveryQuery& query);
// Drops managers that do not fit.
std::string encode_answer(DiscoveryAnswer answer);

// Return nothing if the datagram has another kind or size, or is malformed.
std::optional<DiscoveryQuery> decode_query(std::string_view datagram);
std::optional<DiscoveryAnswer> decode_answer(std::string_view datagram);

}  // namespace es::transport
