#include "core/node/leader/reconciler.h"

#include "tests/unit/node/leader/lone_replica.h"

namespace es::node::lone {

TEST_CASE("reconciler: it runs only when it is due, and returns each restart once") {
  LoneReplica alone;
  Reconciler reconciler(1);
  state::Liveness states;
  const auto restarts = [&] {
    state::Draft draft(alone.replica->tables());
    size_t count = 0;
    alone.in_step([&](Step& step) { count = reconciler.run(step, draft, states).size(); });
    return count;
  };
  CHECK(reconciler.has_work(alone.now));
  CHECK(restarts() == 0);
  CHECK_FALSE(reconciler.has_work(alone.now));
  states.set(kWorker, NodeState::kDown);
  CHECK(restarts() == 0);
  reconciler.mark_dirty();
  CHECK(restarts() == 1);
  CHECK(restarts() == 0);
}

}  // namespace es::node::lone
