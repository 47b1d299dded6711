#include "services/client/engine/published_release.h"

#include <array>

#include "doctest/doctest.h"

namespace es::client {

TEST_CASE("versions of edgeswarm have the order of dpkg") {
  const std::array ascending{"",       "0.9.0~20270101000000",  "0.9.0~20270102000000",
                             "0.9.0",  "0.9.0+20270103000000",  "0.9.2",
                             "0.9.10", "0.10.0~20270104000000", "0.10.0",
                             "1.0.0"};
  for (size_t one = 0; one < ascending.size(); ++one) {
    for (size_t other = 0; other < ascending.size(); ++other) {
      CAPTURE(one);
      CAPTURE(other);
      CHECK(is_older_version(ascending[one], ascending[other]) == (one < other));
    }
  }
}

}  // namespace es::client
