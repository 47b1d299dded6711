#pragma once
// ResponseCache: caches the responses of upstream name servers for their TTL, so that repeated
// queries do not wait for a slow link. It keeps them longer, for times when no server responds.

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"

namespace es::dns {

// For the whole node. With kMaxCachedBytes, the responses take at most 154 KiB.
constexpr size_t kMaxCachedResponses = 128;
// Per response: the usual EDNS payload size, which fits the minimum MTU of IPv6. Larger ones are
// rare.
constexpr size_t kMaxCachedBytes = 1'232;
// Caps the TTL, and so the time for which a changed record can go unnoticed.
constexpr Duration kMaxCacheTtl = seconds(60);
// How long a response may be used after it has expired, and its TTL then (RFC 8767 §4, §5).
constexpr Duration kMaxStaleTime = hours(72);
constexpr uint32_t kStaleTtlSeconds = 30;

// Returns the offsets of the TTL fields in a response; nothing if it is malformed.
std::optional<std::vector<size_t>> ttl_offsets(std::string_view response);

class ResponseCache {
 public:
  // `key`: everything on which the response depends: the query without its ID, and the upstream
  // servers. Returns the response with the ID in the first two bytes of `id`, and with reduced
  // TTLs.
  std::optional<std::string> find(Instant now, const std::string& key, std::string_view id) const;
  // Like find(), but also returns a response that has expired. Use it only if no server responds.
  std::optional<std::string> find_stale(Instant now, const std::string& key,
                                        std::string_view id) const;
  // A conclusive response removes the earlier one, even if it cannot be kept itself. If the cache is
  // full, evicts the entry that expires first.
  void insert(Instant now, std::string key, std::string_view response);
  size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    std::string response;
    Instant stored_at;
    Instant expires_at;
  };

  std::map<std::string, Entry> entries_;
};

}  // namespace es::dns
