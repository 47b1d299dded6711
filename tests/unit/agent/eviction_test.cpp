#include "core/agent/eviction.h"

#include <doctest.h>

#include <vector>

namespace es::agent {

TEST_CASE("when a board ends a task for lack of memory, and which") {
  struct Use {
    int64_t reserved, used, cached, baseline;  // in MiB
  };
  struct Row {
    const char* what;
    BoardMemory board;  // in MiB
    std::vector<Use> tasks;
    int victim;  // -1: none
  };
  const Row rows[] = {
      {"unused reservations are lent", {470, 60}, {{200, 20, 0, 20}, {0, 330, 0, 0}}, -1},
      {"not the largest, but the one above its reservation",
       {470, 20},
       {{200, 160, 0, 160}, {0, 40, 0, 0}},
       1},
      {"the one furthest above", {470, 20}, {{100, 190, 0, 0}, {0, 60, 0, 0}, {150, 160, 0, 0}}, 0},
      {"a cache that a reservation protects is not available",
       {470, 62},
       {{100, 10, 40, 10}, {0, 300, 0, 0}},
       1},
      {"another cache is", {470, 62}, {{10, 10, 40, 10}, {0, 300, 0, 0}}, -1},
      {"a cache does not count as use", {470, 20}, {{50, 40, 300, 40}, {0, 5, 0, 5}}, 1},
      {"without reservations, the one that has grown",
       {470, 20},
       {{0, 250, 0, 249}, {0, 120, 0, 30}},
       1},
      {"the largest, if none has grown", {470, 20}, {{0, 250, 0, 249}, {0, 120, 0, 118}}, 0},
      {"none within its reservation", {470, 5}, {{200, 199, 0, 0}, {100, 100, 0, 0}}, -1},
      {"swap is room", {470, 20, 200}, {{0, 400, 0, 0}}, -1},
      {"a board that thrashes", {470, 50, 0, 30}, {{0, 380, 0, 0}}, 0},
      {"a task that thrashes within its own limit", {470, 200, 0, 90}, {{0, 100, 0, 0}}, -1},
      {"the kernel cannot reclaim what seems available",
       {470, 90, 0, 0, true},
       {{0, 300, 0, 0}},
       0},
  };
  for (const Row& row : rows) {
    INFO(std::string(row.what));
    BoardMemory board = row.board;
    for (int64_t* size : {&board.total_bytes, &board.available_bytes, &board.free_swap_bytes})
      *size <<= 20;
    std::vector<TaskMemory> tasks;
    for (const Use& use : row.tasks)
      tasks.push_back(
          {{}, use.reserved << 20, use.used << 20, use.cached << 20, use.baseline << 20});
    const TaskMemory* const victim = task_to_evict(board, tasks);
    CHECK((victim == nullptr ? -1 : victim - tasks.data()) == row.victim);
  }
}

}  // namespace es::agent
