#include "core/dns/answer_cache.h"

#include <algorithm>
#include <utility>

#include "core/dns/message.h"

namespace es::dns {

namespace {

constexpr size_t kIdSize = 2;

uint32_t long_at(std::string_view bytes, size_t at) {
  return uint32_t{number_at(bytes, at)} << 16 | number_at(bytes, at + 2);
}

// Only answers, and that a name does not exist.
bool can_be_kept(std::string_view response) {
  constexpr char kTruncated = 0x02;
  const int code = response[3] & 0xf;
  return (response[2] & kTruncated) == 0 &&
         (code == static_cast<int>(Code::kOk) || code == static_cast<int>(Code::kNoSuchName));
}

}  // namespace

std::optional<std::vector<size_t>> lifetimes_in(std::string_view response) {
  constexpr size_t kAfterName = 10;  // type, class, lifetime, and the size of the data
  if (response.size() < kHeaderSize) return std::nullopt;
  size_t at = kHeaderSize;
  for (int i = number_at(response, 4); i > 0; --i) {
    if (!skip_name(response, at) || response.size() - at < 4) return std::nullopt;
    at += 4;
  }
  std::vector<size_t> lifetimes;
  for (int i = number_at(response, 6) + number_at(response, 8) + number_at(response, 10); i > 0;
       --i) {
    if (!skip_name(response, at) || response.size() - at < kAfterName) return std::nullopt;
    // RFC 6891 §6.1.3: the extension has other data there.
    if (number_at(response, at) != kExtensionType) lifetimes.push_back(at + 4);
    at += kAfterName + number_at(response, at + 8);
    if (at > response.size()) return std::nullopt;
  }
  return lifetimes;
}

std::optional<std::string> AnswerCache::find(Instant now, const std::string& key,
                                             std::string_view id) {
  const auto entry = entries_.find(key);
  if (entry == entries_.end()) return std::nullopt;
  if (now >= entry->second.end) {
    entries_.erase(entry);
    return std::nullopt;
  }
  std::string response = entry->second.response;
  response.replace(0, kIdSize, id.substr(0, kIdSize));
  const auto passed = static_cast<uint32_t>((now - entry->second.since).ms() / 1'000);
  for (const size_t at : lifetimes_in(response).value_or(std::vector<size_t>())) {
    const uint32_t left = long_at(response, at) - std::min(passed, long_at(response, at));
    for (int i = 0; i < 4; ++i) response[at + i] = static_cast<char>(left >> (24 - 8 * i));
  }
  return response;
}

void AnswerCache::keep(Instant now, std::string key, std::string_view response) {
  if (response.size() > kMaxCachedBytes) return;
  const auto lifetimes = lifetimes_in(response);
  // Without any record, nobody says how long.
  if (!lifetimes || lifetimes->empty() || !can_be_kept(response)) return;
  Duration time = kMaxCachedTime;
  for (const size_t at : *lifetimes)
    time = std::min(time, seconds(1) * int64_t{long_at(response, at)});
  if (time <= Duration()) return;
  if (entries_.size() >= kMaxCached) {
    entries_.erase(
        std::ranges::min_element(entries_, {}, [](const auto& entry) { return entry.second.end; }));
  }
  entries_.insert_or_assign(std::move(key), Entry{std::string(response), now, now + time});
}

}  // namespace es::dns
