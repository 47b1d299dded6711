// What a card has taken on each of two days.

#include "core/agent/write_history.h"

#include <doctest.h>

namespace es::agent {
namespace {

TEST_CASE("the history of a card has its last two days, and their largest writer") {
  struct Period {
    int hour_count;
    int64_t hourly_bytes;
    const char* writer;  // it writes half of them
  };
  const struct {
    const char* name;
    std::vector<Period> periods;
    std::optional<wire::CardWrites> expected;
  } cases[] = {{"too short", {{47, 10, "db.1"}}, std::nullopt},
               {"steady", {{48, 10, "db.1"}}, wire::CardWrites{"card", 240, 240, "db.1", 240}},
               {"idle", {{48, 0, "db.1"}}, wire::CardWrites{"card"}},
               {"one burst",
                {{47, 2, "db.1"}, {1, 900, "job.1"}},
                wire::CardWrites{"card", 946, 48, "job.1", 450}},
               {"repaired",
                {{99, 900, "old.1"}, {48, 2, "db.1"}},
                wire::CardWrites{"card", 48, 48, "db.1", 48}}};
  for (const auto& one : cases) {
    CAPTURE(one.name);
    Instant now;
    WriteHistory history("card", now);
    for (const Period& period : one.periods) {
      for (int hour = 0; hour < period.hour_count; ++hour) {
        now = now + hours(1);
        history.add(now, period.hourly_bytes, {{period.writer, period.hourly_bytes / 2}});
      }
    }
    CHECK((history.readings() == one.expected));
  }
}

}  // namespace
}  // namespace es::agent
