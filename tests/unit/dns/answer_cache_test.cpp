#include "core/dns/answer_cache.h"

#include "doctest.h"
#include "tests/unit/dns/query.h"

namespace es::dns {

namespace {

constexpr Instant kStart{0};

// A response with one address for the name in the question, which it repeats with a pointer.
std::string response(uint16_t lifetime, int code = 0) {
  std::string bytes = query("example.org");
  bytes[2] = static_cast<char>(0x81);
  bytes[3] = static_cast<char>(0x80 | code);
  bytes[7] = 1;
  return bytes + "\xc0\x0c" + number(1) + number(1) + number(0) + number(lifetime) + number(4) +
         "\x7f\x01\x02\x03";
}

uint16_t lifetime_of(const std::string& bytes) { return number_at(bytes, bytes.size() - 8); }

}  // namespace

TEST_CASE("a response is used again as long as its records may be") {
  AnswerCache cache;
  cache.keep(kStart, "key", response(20));
  CHECK_FALSE(cache.find(kStart, "other key", "ab"));
  const auto later = cache.find(kStart + milliseconds(7'500), "key", "ab");
  REQUIRE(later);
  CHECK(later->starts_with("ab"));
  CHECK(lifetime_of(*later) == 13);
  CHECK(later->substr(2, 20) == response(20).substr(2, 20));
  CHECK_FALSE(cache.find(kStart + seconds(20), "key", "ab"));
  cache.keep(kStart, "long", response(3'600));
  CHECK(cache.find(kStart + kMaxCachedTime - seconds(1), "long", "ab"));
  CHECK_FALSE(cache.find(kStart + kMaxCachedTime, "long", "ab"));
}

TEST_CASE("some responses are for one asker only") {
  AnswerCache cache;
  const std::string truncated = [] {
    std::string bytes = response(20);
    bytes[2] = static_cast<char>(0x83);
    return bytes;
  }();
  for (const std::string& bytes :
       {response(0), response(20, 2), truncated, query("example.org"), std::string("short"),
        response(20).substr(0, 40), response(20) + std::string(kMaxCachedBytes, 'x')}) {
    cache.keep(kStart, "key", bytes);
    CHECK_FALSE(cache.find(kStart, "key", "ab"));
  }
  cache.keep(kStart, "key", response(20, 3));
  CHECK(cache.find(kStart, "key", "ab"));
}

TEST_CASE("the number of responses has a limit") {
  AnswerCache cache;
  for (uint16_t i = 0; i <= kMaxCached; ++i)
    cache.keep(kStart, std::to_string(i), response(static_cast<uint16_t>(i + 10)));
  CHECK_FALSE(cache.find(kStart, "0", "ab"));
  CHECK(cache.find(kStart, "1", "ab"));
  CHECK(cache.find(kStart, std::to_string(kMaxCached), "ab"));
}

}  // namespace es::dns
