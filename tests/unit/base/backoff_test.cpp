#include "core/base/backoff.h"

#include "doctest/doctest.h"

namespace es {

TEST_CASE("a backoff doubles up to its maximum, and starts again after a reset") {
  Backoff backoff(seconds(10), seconds(30));
  for (const int expected_s : {10, 20, 30, 30}) CHECK(backoff.next() == seconds(expected_s));
  backoff.reset();
  CHECK(backoff.peek() == seconds(10));
}

}  // namespace es
