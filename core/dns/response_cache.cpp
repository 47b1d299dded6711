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

// Returns `response` with the ID of `query`, and with `change` applied to each TTL.
template <class Change>
std::string reissued(std::string response, std::string_view query, Change change) {
  response.replace(0, kIdSize, query.substr(0, kIdSize));
  for (const size_t at : ttl_offsets(response).value_or(std::vector<size_t>())) {
    const uint32_t ttl = change(u32_at(response, at));
    for (int i = 0; i < 4; ++i) response[at + i] = static_cast<char>(ttl >> (24 - 8 * i));
  }
  return response;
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
                                               std::string_view id) const {
  const auto entry = entries_.find(key);
  if (entry == entries_.end() || now >= entry->second.expires_at) return std::nullopt;
  const auto age_seconds = static_cast<uint32_t>((now - entry->second.stored_at).ms() / 1'000);
  return reissued(entry->second.response, id,
                  [&](uint32_t ttl) { return ttl - std::min(age_seconds, ttl); });
}

std::optional<std::string> ResponseCache::find_stale(Instant now, const std::string& key,
                                                     std::string_view id) const {
  const auto entry = entries_.find(key);
  if (entry == entries_.end() || now >= entry->second.expires_at + kMaxStaleTime)
    return std::nullopt;
  return reissued(entry->second.response, id,
                  [](uint32_t ttl) { return std::min(ttl, kStaleTtlSeconds); });
}

// A response with the TTL 0 expires at once, but is kept: dnsmasq gives that TTL to the names of a LAN.
void ResponseCache::insert(Instant now, std::string key, std::string_view response) {
  if (!is_conclusive(response)) return;
  entries_.erase(key);
  if (response.size() > kMaxCachedBytes || has_truncation_flag(response)) return;
  const auto offsets = ttl_offsets(response);
  if (!offsets) return;
  // Without a record there is no TTL (RFC 2308 §5).
  Duration ttl = offsets->empty() ? Duration() : kMaxCacheTtl;
  for (const size_t at : *offsets) ttl = std::min(ttl, seconds(1) * int64_t{u32_at(response, at)});
  if (entries_.size() >= kMaxCachedResponses) {
    entries_.erase(std::ranges::min_element(
        entries_, {}, [](const auto& entry) { return entry.second.expires_at; }));
  }
  entries_.insert_or_assign(std::move(key), Entry{std::string(response), now, now + ttl});
}

}  // namespace es::dns
