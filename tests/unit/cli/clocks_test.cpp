// What `status` says about the clocks of the nodes.

#include "services/shared/status/clocks.h"

#include "core/base/text.h"
#include "doctest/doctest.h"
#include "services/shared/status/problems.h"

namespace es::client {
namespace {

struct ReportedClock {
  std::string name;  // begins with l for the leader, m for another manager, or w
  int64_t offset_ms = 0;
  int64_t delay_ms = 0;
  wire::TimeSource source = wire::TimeSource::kNone;
};

schema::Overview overview_with(const std::vector<ReportedClock>& clocks) {
  schema::Overview overview;
  overview.self.state = schema::SwarmState::kActive;
  for (const ReportedClock& clock : clocks) {
    schema::NodeOverview& node = overview.nodes.emplace_back();
    node.name = clock.name;
    node.state = schema::NodeCondition::kReady;
    node.role = clock.name[0] == 'l'   ? schema::Role::kLeader
                : clock.name[0] == 'm' ? schema::Role::kManager
                                       : schema::Role::kWorker;
    wire::NodeReadings& readings = node.readings.emplace();
    readings.time = WallTime() + hours(500'000) + milliseconds(clock.offset_ms);
    readings.time_source = clock.source;
    readings.clock = {milliseconds(clock.delay_ms).ns, true};
  }
  return overview;
}

TEST_CASE("status reports clocks that differ by more than 5 s") {
  struct Case {
    std::vector<ReportedClock> clocks;
    const char* expected;
  };
  const Case cases[] = {
      {{{"l"}, {"w1", 5'000}, {"w2", -5'000}}, ""},
      {{{"l"}, {"w", 5'500}}, "w: its clock is 6s ahead of that of l"},
      {{{"l"}, {"w", 5'500, 1'000}}, ""},
      {{{"l"}, {"w", -5'500, 1'000}}, "w: its clock is 6s behind that of l"},
      {{{"l", 0, 1'000}, {"w", -5'500}}, ""},
      {{{"m", 9'000}, {"l"}}, "m: its clock is 9s ahead of that of l"},
      {{{"l", 9'000}, {"m1"}, {"m2"}}, "l: its clock is 9s ahead of that of m1"},
      // Workers cannot outvote a manager.
      {{{"w1", 9'000}, {"w2", 9'000}, {"l"}},
       "w1: its clock is 9s ahead of that of l; w2: its clock is 9s ahead of that of l"},
      {{{"w", 9'000}}, ""},
  };
  for (const Case& one : cases) {
    schema::Overview overview = overview_with(one.clocks);
    status::find_problems(overview);
    std::vector<std::string> found;
    for (const schema::Problem& problem : *overview.problems) {
      if (problem.kind == "clock-skew") found.push_back(problem.name + ": " + problem.cause);
    }
    CHECK(joined_with(found, "; ") == one.expected);
  }
}

TEST_CASE("only a manager is a source of time") {
  using enum wire::TimeSource;
  for (const wire::TimeSource source : {kRtc, kGps, kServer}) {
    CHECK(status::has_time_source(overview_with({{"l"}, {"m", 0, 0, source}})));
    CHECK(!status::has_time_source(overview_with({{"l", 0, 0, kManager}, {"w", 0, 0, source}})));
  }
}

}  // namespace
}  // namespace es::client
