#pragma once
// The two datagrams of discovery. If none of the addresses in its token is reachable, a board
// queries the LAN for its cluster, and the managers of that cluster reply with their addresses. The
// replies are not trusted: the following TLS connection checks the digest of the CA certificate.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/model/address.h"
#include "platform/linux/crypto/sha256.h"

namespace es::transport {

// Both datagrams are padded to this many bytes, so that discovery cannot amplify an attack with a
// forged source address.
constexpr size_t kDiscoverySize = 512;
// Per reply. This many IPv6 addresses, as text, must fit into kDiscoverySize.
constexpr size_t kMaxDiscoveryAddresses = 8;
constexpr uint16_t kDiscoveryPort = 2377;  // UDP; the control port is the same number on TCP
constexpr const char* kDiscoveryGroup = "239.255.77.46";  // RFC 2365 §6.1: a local scope

struct DiscoveryQuery {
  // 8 bytes: enough to distinguish clusters, too few to learn the digest.
  std::string digest_prefix;
  std::string nonce;  // 16 bytes

  static constexpr auto kFields =
      field_list(field(1, "DigestPrefix", &DiscoveryQuery::digest_prefix),
                 field(2, "Nonce", &DiscoveryQuery::nonce));
};

struct DiscoveryReply {
  std::string nonce;   // of the query
  std::string digest;  // of the cluster's CA certificate
  std::vector<SocketAddress> managers;

  static constexpr auto kFields = field_list(field(1, "Nonce", &DiscoveryReply::nonce),
                                             field(2, "Digest", &DiscoveryReply::digest),
                                             field(3, "Managers", &DiscoveryReply::managers));
};

DiscoveryQuery make_query(const crypto::Digest& ca_digest);
std::string encode_query(const DiscoveryQuery& query);
// Drops managers that do not fit.
std::string encode_reply(DiscoveryReply reply);

// Return nothing if the datagram has another kind or size, or is malformed.
std::optional<DiscoveryQuery> decode_query(std::string_view datagram);
std::optional<DiscoveryReply> decode_reply(std::string_view datagram);

}  // namespace es::transport
