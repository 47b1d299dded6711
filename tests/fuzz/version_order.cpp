// Three versions, each on a line. Their order is consistent, so no two upgrades can undo each other.

#include "core/base/version_order.h"

#include "core/base/text.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto [a, rest] = es::cut_at(es::fuzz::Input(data, size).view(), '\n');
  const auto [b, c] = es::cut_at(rest, '\n');
  ES_ASSERT(std::is_eq(es::compare_versions(a, a)));
  ES_ASSERT(es::is_older_version(a, b) == std::is_gt(es::compare_versions(b, a)));
  ES_ASSERT(es::is_older_version(a, b) || es::is_older_version(b, c) ||
            !es::is_older_version(a, c));
  return 0;
}
