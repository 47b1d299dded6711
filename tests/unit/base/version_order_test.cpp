#include "core/base/version_order.h"

#include <array>

#include "doctest/doctest.h"

namespace es {

TEST_CASE("versions of edgeswarm have the order of dpkg") {
  const std::array ascending{"",
                             "0.9.0~20270101000000",
                             "0.9.0~20270102000000",
                             "0.9.0~rc2",
                             "0.9.0~rc2+20270102120000",
                             "0.9.0~rc10",
                             "0.9.0",
                             "0.9.0-1",
                             "0.9.0a",
                             "0.9.0+20270103000000",
                             "0.9.2",
                             "0.9.10",
                             "0.10.0~20270104000000",
                             "0.10.0",
                             "1.0.0",
                             "1.99999999999999999999998",
                             "1.99999999999999999999999",
                             "1:0.1"};
  for (size_t one = 0; one < ascending.size(); ++one) {
    for (size_t other = 0; other < ascending.size(); ++other) {
      CAPTURE(one);
      CAPTURE(other);
      CHECK(is_older_version(ascending[one], ascending[other]) == (one < other));
    }
  }
}

TEST_CASE("leading zeros and a missing epoch or revision do not count") {
  CHECK(std::is_eq(compare_versions("0:1.02-0", "1.2")));
}

}  // namespace es
