#include "services/daemon/member/commit_timer.h"

#include <numeric>

#include "doctest/doctest.h"

namespace es::daemon {
namespace {

TEST_CASE("each entry is timed from its proposal to its commit, within one leadership") {
  struct Step {
    int64_t at_ms;
    CommitTimer::LeaderLog log;
    uint64_t count;
    int64_t sum_ms;
  };
  CommitTimer timer;
  for (const Step& step : std::initializer_list<Step>{
           {0, {2, 7, 5}, 0, 0},  // the entries from before the election have no known start
           {10, {2, 8, 5}, 0, 0},
           {20, {2, 10, 7}, 0, 0},
           {50, {2, 10, 9}, 2, 70},
           {50, {2, 10, 9}, 2, 70},
           {60, {2, 11, 10}, 3, 110},
           {70, {}, 3, 110},
           {900, {4, 12, 12}, 3, 110},
           {910, {4, 13, 13}, 4, 110}}) {
    CAPTURE(step.at_ms);
    timer.update(Instant{} + milliseconds(step.at_ms), step.log);
    const auto& counts = timer.durations().counts;
    CHECK(std::accumulate(counts.begin(), counts.end(), uint64_t{0}) == step.count);
    CHECK(timer.durations().sum.ms() == step.sum_ms);
  }
}

}  // namespace
}  // namespace es::daemon
