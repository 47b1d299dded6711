#include "platform/linux/store/page_delta.h"

#include <cstring>

namespace es::store {

namespace {

constexpr size_t kWordBytes = sizeof(uint64_t);

// Returns the first word at or after `at` that is the same in both pages, or that is not.
size_t find_word(std::string_view a, std::string_view b, size_t at, bool is_same) {
  for (; at < a.size(); at += kWordBytes) {
    uint64_t words[2];
    std::memcpy(&words[0], a.data() + at, kWordBytes);
    std::memcpy(&words[1], b.data() + at, kWordBytes);
    if ((words[0] == words[1]) == is_same) break;
  }
  return at;
}

}  // namespace

void write_delta(std::string_view before, std::string_view after, wire::Writer& out) {
  ES_ASSERT(before.size() == after.size() && after.size() % kWordBytes == 0);
  for (size_t end = 0;;) {
    const size_t begin = find_word(before, after, end, false);
    if (begin == after.size()) return;
    out.varint(begin - end);
    end = find_word(before, after, begin, true);
    out.varint(end - begin);
    out.raw(after.substr(begin, end - begin));
  }
}

Status apply_delta(wire::Reader delta, std::string& page) {
  for (size_t at = 0; !delta.done();) {
    ES_TRY(const uint64_t skipped, delta.varint());
    ES_TRY(wire::Reader run, delta.sub());
    const std::string_view bytes = run.rest();
    if (skipped > page.size() - at || bytes.size() > page.size() - at - skipped)
      return corrupt("a delta is longer than its page");
    at += static_cast<size_t>(skipped);
    at += bytes.copy(page.data() + at, bytes.size());
  }
  return {};
}

}  // namespace es::store
