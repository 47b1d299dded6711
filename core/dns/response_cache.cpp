#include "core/dns/response_cache.h"

#include <algorithm>
#include <utility>

#include "core/dns/message.h"

namespace es::dns {

namespace {

constexpr size_t kIdSize = 2;

uint32_t u32_at(std::string_view bytes, size_t at) {
  return uint32_t{u16_at(bytes, at)} << 16 | u16_at(bytes, at + 2);
}

// NOERROR and NXDOMAIN (RFC 2308), unless truncated.
bool is_cacheable(std::string_view response) {
  constexpr char kTcBit = 0x02;
  const int rcode = response[3] & 0xf;
  return (response[2] & kTcBit) == 0 && (rcode == static_cast<int>(Rcode::kNoError) ||
                                         rcode == static_cast<int>(Rcode::kNxDomain));
}

}  // namespace

std::optional<std::vector<size_t>> ttl_offsets(std::string_view response) {
  constexpr size_t kFixedFieldBytes = 10;  // TYPE, CLASS, TTL, RDLENGTH
  if (response.size() < kHeaderSize) return std::nullopt;
  size_t at = kHeaderSize;
  for (int i = u16_at(response, 4); i > 0; --i) {
    if (!skip_name(response, at) || response.size() - at < 4) return std::nullopt;
    at += 4;
  }
  std::vector<size_t> offsets;
  for (int i = u16_at(response, 6) + u16_at(response, 8) + u16_at(response, 10); i > 0; --i) {
    if (!skip_name(response, at) || response.size() - at < kFixedFieldBytes) return std::nullopt;
    // RFC 6891 §6.1.3: the TTL field of an OPT record holds flags.
    if (u16_at(response, at) != kTypeOpt) offsets.push_back(at + 4);
    at += kFixedFieldBytes + u16_at(response, at + 8);
    if (at > response.size()) return std::nullopt;
  }
  return offsets;
}

std::optional<std::string> ResponseCache::find(Instant now, const std::string& key,
                                               std::string_view id) {
  const auto entry = entries_.find(key);
  if (entry == entries_.end()) return std::nullopt;
  if (now >= entry->second.expires_at) {
    entries_.erase(entry);
    return std::nullopt;
  }
  std::string response = entry->second.response;
  response.replace(0, kIdSize, id.substr(0, kIdSize));
  const auto age_seconds = static_cast<uint32_t>((now - entry->second.stored_at).ms() / 1'000);
  for (const size_t at : ttl_offsets(response).value_or(std::vector<size_t>())) {
    const uint32_t ttl_left = u32_at(response, at) - std::min(age_seconds, u32_at(response, at));
    for (int i = 0; i < 4; ++i) response[at + i] = static_cast<char>(ttl_left >> (24 - 8 * i));
  }
  return response;
}

void ResponseCache::insert(Instant now, std::string key, std::string_view response) {
  if (response.size() > kMaxCachedBytes) return;
  const auto offsets = ttl_offsets(response);
  // Without a record there is no TTL (RFC 2308 §5).
  if (!offsets || offsets->empty() || !is_cacheable(response)) return;
  Duration ttl = kMaxCacheTtl;
  for (const size_t at : *offsets) ttl = std::min(ttl, seconds(1) * int64_t{u32_at(response, at)});
  if (ttl <= Duration()) return;
  if (entries_.size() >= kMaxCachedResponses) {
    entries_.erase(std::ranges::min_element(
        entries_, {}, [](const auto& entry) { return entry.second.expires_at; }));
  }
  entries_.insert_or_assign(std::move(key), Entry{std::string(response), now, now + ttl});
}

}  // namespace es::dns
