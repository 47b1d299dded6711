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

TEST_CASE("a reservation protects only what its task holds in memory") {
  const TaskMemory tasks[] = {
      {.task = {}, .reserved_bytes = 380, .used_bytes = 120, .cached_bytes = 40},
      {.task = {}, .reserved_bytes = 50, .used_bytes = 90},
      {.task = {}, .reserved_bytes = 50, .used_bytes = 90, .swapped_bytes = 60},
      {.task = {}, .used_bytes = 200}};
  CHECK(protected_bytes(tasks) == 160 + 50 + 30);
}

// The rows follow Linux 6.12. Its Documentation/admin-guide has the rules: cgroup-v2.rst for
// memory.min, memory.swap.max and the charge for zswap, and blockdev/zram.rst for mm_stat.
// Raspberry Pi OS 13 (rpi-swap) makes a zram device as large as the memory of such a board.
TEST_CASE("how much room swap is, and which task ends on a board with swap") {
  struct Swap {
    int64_t free, used, compressed;  // in MiB
  };
  struct Use {
    int64_t reserved, resident, swappable, swapped, baseline;  // in MiB
    bool is_growing = false;
  };
  struct Row {
    const char* what;
    int64_t available;  // of 470 MiB; the ceiling leaves 20
    Swap swap;
    std::vector<Use> tasks;
    int victim;  // -1: none
    int64_t stall_percent = 0;
    int64_t lasting_stall_percent = 0;
  };
  const Use db{200, 120, 120, 0, 120};
  const Use idle{0, 160, 160, 240, 400};
  const Row rows[] = {
      {"unused swap is room", 20, {470, 0, 0}, {db, {0, 240, 240, 0, 0}}, -1},
      {"idle pages in zram", 20, {230, 240, 72}, {db, idle}, -1},
      {"idle pages on a card", 20, {1800, 240, 0}, {db, idle}, -1},
      {"a short stall while they move there", 20, {230, 240, 72}, {db, idle}, -1, 80, 20},
      {"a stall that is over", 20, {230, 240, 72}, {db, idle}, -1, 5, 60},
      {"a card that programs keep waiting for", 20, {1800, 240, 0}, {db, idle}, 1, 80, 45},
      {"a task that thrashes within its own limit", 200, {230, 240, 72}, {idle}, -1, 90, 90},
      {"zram has taken the memory", 20, {150, 320, 195}, {db, {0, 38, 38, 320, 60}}, 1},
      {"it soon will, and stalls", 20, {320, 150, 92}, {db, {0, 145, 145, 150, 60}}, 1, 30, 8},
      {"pages that do not shrink", 20, {450, 20, 20}, {db, {0, 220, 220, 20, 60}}, 1},
      {"a few of them prove nothing", 20, {469, 1, 1}, {db, {0, 240, 240, 1, 0}}, -1},
      {"zram is full of pages that shrink well", 20, {8, 462, 5}, {db, {0, 230, 230, 462, 60}}, 1},
      {"full swap beside free memory", 200, {0, 470, 140}, {{0, 60, 60, 470, 530}}, -1},
      {"a limit, locked pages or sockets", 20, {470, 0, 0}, {db, {0, 240, 0, 0, 60}}, 1},
      {"the pool of zswap is the task's", 20, {1700, 300, 0}, {db, {0, 240, 10, 300, 60}}, 1},
      {"reserved pages stay", 20, {470, 0, 0}, {{400, 360, 360, 0, 360}, {0, 9, 9, 0, 0}}, 1},
      {"the leak, not the larger idle task",
       20,
       {50, 420, 300},
       {{0, 10, 10, 290, 300}, {0, 30, 30, 130, 20}},
       1},
      {"also if that has a small reservation",
       20,
       {0, 470, 190},
       {{50, 50, 50, 350, 400}, {0, 100, 100, 120, 20}},
       1},
      {"also if that was slow to fill its heap",
       20,
       {150, 320, 200},
       {{0, 20, 20, 310, 150}, {0, 15, 15, 10, 0, true}},
       1},
      {"but not a task that grows within its reservation",
       20,
       {150, 320, 200},
       {{0, 20, 20, 320, 150}, {200, 150, 150, 0, 0, true}},
       0},
      {"a leak cannot hide on a card",
       20,
       {0, 2000, 0},
       {{100, 250, 250, 0, 250}, {50, 60, 60, 2000, 60}},
       1},
      {"idle pages count with what zram needs for them",
       20,
       {100, 370, 330},
       {{0, 5, 5, 370, 375}, {0, 20, 20, 0, 20}},
       0},
  };
  for (const Row& row : rows) {
    INFO(std::string(row.what));
    const BoardMemory board{.total_bytes = 470 << 20,
                            .available_bytes = row.available << 20,
                            .free_swap_bytes = row.swap.free << 20,
                            .stall_percent = row.stall_percent,
                            .lasting_stall_percent = row.lasting_stall_percent,
                            .used_swap_bytes = row.swap.used << 20,
                            .compressed_bytes = row.swap.compressed << 20};
    std::vector<TaskMemory> tasks;
    for (const Use& use : row.tasks)
      tasks.push_back({.task = {},
                       .reserved_bytes = use.reserved << 20,
                       .used_bytes = (use.resident + use.swapped) << 20,
                       .baseline_bytes = use.baseline << 20,
                       .swapped_bytes = use.swapped << 20,
                       .swappable_bytes = use.swappable << 20,
                       .is_growing = use.is_growing});
    const TaskMemory* const victim = task_to_evict(board, tasks);
    CHECK((victim == nullptr ? -1 : victim - tasks.data()) == row.victim);
  }
}

}  // namespace es::agent
