#include "platform/linux/crypto/self_test.h"

#include "doctest/doctest.h"

TEST_CASE("the known-answer tests pass on this processor") {
  CHECK(es::crypto::run_self_test().ok());
}
