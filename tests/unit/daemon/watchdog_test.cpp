#include "services/daemon/host/watchdog.h"

#include "doctest/doctest.h"

namespace es::daemon {
namespace {

TEST_CASE("Raft is stuck only if it leaves its own work undone") {
  constexpr Instant kThen{100};
  struct Case {
    const char* name;
    RaftProgress before;
    RaftProgress now;
    bool is_stuck;
  };
  for (const Case& one : {
           Case{"a worker", {}, {}, false},
           Case{"the only manager, which needs no ticks", {kNever, 5, 5}, {kNever, 5, 5}, false},
           Case{"a follower without a quorum", {{101}, 5, 5}, {{201}, 5, 5}, false},
           Case{"it was late", {{90}, 5, 5}, {{201}, 5, 5}, false},
           Case{"it is catching up", {{101}, 900, 5}, {{201}, 999, 6}, false},
           Case{"no ticks", {{90}, 5, 5}, {{90}, 5, 5}, true},
           Case{"it applies nothing", {{101}, 6, 5}, {{201}, 9, 5}, true},
       }) {
    CAPTURE(one.name);
    CHECK(is_stuck(one.before, kThen, one.now) == one.is_stuck);
  }
}

}  // namespace
}  // namespace es::daemon
