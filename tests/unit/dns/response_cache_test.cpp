#include "core/dns/response_cache.h"

#include "doctest.h"
#include "tests/unit/dns/query.h"

namespace es::dns {

namespace {

constexpr Instant kStart{0};

// A response with one address for the name in the question, which it repeats with a pointer.
std::string response(uint16_t ttl, int rcode = 0) {
  std::string bytes = query("example.org");
  bytes[2] = static_cast<char>(0x81);
  bytes[3] = static_cast<char>(0x80 | rcode);
  bytes[7] = 1;
  return bytes + "\xc0\x0c" + number(1) + number(1) + number(0) + number(ttl) + number(4) +
         "\x7f\x01\x02\x03";
}

uint16_t ttl_of(const std::string& bytes) { return u16_at(bytes, bytes.size() - 8); }

}  // namespace

TEST_CASE("a response is cached for its TTL, up to a limit") {
  ResponseCache cache;
  cache.insert(kStart, "key", response(20));
  CHECK_FALSE(cache.find(kStart, "other key", "ab"));
  const auto later = cache.find(kStart + milliseconds(7'500), "key", "ab");
  REQUIRE(later);
  CHECK(later->starts_with("ab"));
  CHECK(ttl_of(*later) == 13);
  CHECK(later->substr(2, 20) == response(20).substr(2, 20));
  CHECK_FALSE(cache.find(kStart + seconds(20), "key", "ab"));
  cache.insert(kStart, "long", response(3'600));
  CHECK(cache.find(kStart + kMaxCacheTtl - seconds(1), "long", "ab"));
  CHECK_FALSE(cache.find(kStart + kMaxCacheTtl, "long", "ab"));
}

TEST_CASE("errors and truncated, malformed or oversized responses are not cached") {
  ResponseCache cache;
  const std::string truncated = [] {
    std::string bytes = response(20);
    bytes[2] = static_cast<char>(0x83);
    return bytes;
  }();
  for (const std::string& bytes :
       {response(0), response(20, 2), truncated, query("example.org"), std::string("short"),
        response(20).substr(0, 40), response(20) + std::string(kMaxCachedBytes, 'x')}) {
    cache.insert(kStart, "key", bytes);
    CHECK_FALSE(cache.find(kStart, "key", "ab"));
  }
  cache.insert(kStart, "key", response(20, 3));
  CHECK(cache.find(kStart, "key", "ab"));
}

TEST_CASE("an expired response outlasts failures for days, but not a denial") {
  ResponseCache cache;
  cache.insert(kStart, "key", response(3'600));
  cache.insert(kStart + hours(1), "key", response(20, 2));
  CHECK(ttl_of(cache.find_stale(kStart + hours(2), "key", "ab").value()) == kStaleTtlSeconds);
  CHECK_FALSE(cache.find_stale(kStart + kMaxCacheTtl + kMaxStaleTime, "key", "ab"));
  cache.insert(kStart, "key", error_response(query("example.org"), Rcode::kNxDomain));
  CHECK(has_rcode(cache.find_stale(kStart, "key", "ab").value(), Rcode::kNxDomain));
}

TEST_CASE("the number of responses has a limit") {
  ResponseCache cache;
  for (uint16_t i = 0; i <= kMaxCachedResponses; ++i)
    cache.insert(kStart, std::to_string(i), response(static_cast<uint16_t>(i + 10)));
  CHECK_FALSE(cache.find(kStart, "0", "ab"));
  CHECK(cache.find(kStart, "1", "ab"));
  CHECK(cache.find(kStart, std::to_string(kMaxCachedResponses), "ab"));
}

}  // namespace es::dns
