// The order of a draft's actions. A large draft becomes several changes, so each prefix of the list
// must leave the tables valid.

#include <doctest.h>

#include "core/state/draft.h"

namespace es::state {

TEST_CASE("a task frees its reservation before another one gets it") {
  const auto task_of = [](uint64_t number, TaskState state) {
    Task task;
    task.id = TaskId{{number, number}};
    task.node_id = NodeId{{7, 7}};
    task.status.state = state;
    task.spec.own().resources.reservations.memory_bytes = 100;
    return task;
  };
  Tables tables;
  Draft draft(tables);
  for (const uint64_t number : {8, 9}) draft.put(task_of(number, TaskState::kRunning));
  REQUIRE_FALSE(tables.apply(1, Change{{}, {}, draft.take_actions()}).refused);

  Task ended = *tables.task(TaskId{{8, 8}});
  ended.status.state = TaskState::kShutdown;
  draft.put(ended);
  draft.remove(TaskId{{9, 9}});
  for (const uint64_t number : {1, 2}) draft.put(task_of(number, TaskState::kAssigned));
  for (const Action& action : draft.take_actions()) {
    REQUIRE_FALSE(tables.apply(tables.index() + 1, Change{{}, {}, {action}}).refused);
    CHECK(tables.usage_of(NodeId{{7, 7}}).reserved.memory_bytes <= 200);
  }
  CHECK(tables.index() == 5);
}

}  // namespace es::state
