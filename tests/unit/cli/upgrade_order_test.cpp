// Which of two programs or systems is newer.

#include "doctest/doctest.h"
#include "services/shared/upgrade/programs.h"
#include "services/shared/upgrade/systems.h"
#include "services/shared/version/version.h"

namespace es::upgrade {

TEST_CASE("the commit time decides only between equal versions") {
  const std::string installed =
      std::string(ES_VERSION_MARK "8.1.1") + '\0' + ES_COMMIT_TIME_MARK "2030-01-01T00:00:00Z";
  const WallTime time = commit_time_of(installed).value();
  CHECK(std::is_gt(compare_builds("8.2.0~rc1", WallTime{time.ns - 1}, installed)));
  CHECK(std::is_lt(compare_builds("8.1.1~rc1", WallTime{time.ns + 1}, installed)));
  CHECK(std::is_lt(compare_builds("8.1.1", WallTime{time.ns - 1}, installed)));
  CHECK(std::is_eq(compare_builds("8.1.1", time, installed)));
  CHECK(std::is_gt(compare_builds("0.1", time, "a damaged program")));
}

TEST_CASE("the checksum of a system says nothing about its age") {
  const auto age = [](const char* text) {
    bundle::Part part;
    part.version = text;
    SystemDescription running;
    running.version = "20270102-6.12.10-5555aaaa";
    return compare_systems(part, running);
  };
  CHECK(age("20270102-6.12.10-5555aaaa") == SystemAge::kSame);
  CHECK(age("20270102-6.12.10-0000aaaa") == SystemAge::kNewer);
  CHECK(age("20270103-6.12.9-0000aaaa") == SystemAge::kNewer);
  CHECK(age("20270102-6.12.9-9999aaaa") == SystemAge::kOlder);
}

}  // namespace es::upgrade
