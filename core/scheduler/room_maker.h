#pragma once
// RoomMaker: carries out the plan for a task that finds no room, one move at a time
// (docs/internals/design/tasks.md#placement). It takes a slot back to its old node if the task
// fails on the new one.
//
// Each leader has its own, and the plan is only in its memory. A new leader watches the moves that
// have begun, and plans again.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/prng.h"
#include "core/scheduler/room_plan.h"
#include "core/state/event.h"
#include "core/state/waiting.h"

namespace es::scheduler {

// A task that has moved must serve this long before another task gets its old room. That catches a
// program which cannot start there. The pending task waits as long, so it is shorter than the monitor
// period of an update.
constexpr Duration kMoveMonitorPeriod = seconds(2);

// What the scheduler must know about the moves.
struct RoomMoves {
  std::optional<state::TaskGroup> waiting;  // the tasks for which room is being made
  std::string reason;                       // their pending reason
  std::vector<std::pair<NodeId, placement::Standby>> ways_back;

  bool operator==(const RoomMoves&) const = default;
};

// A plan, and the task that it is for.
struct TaskRoomPlan {
  state::Ref<Task> task;
  RoomPlan plan;
};

// Returns the plan for the first pending task that has one with moves. A task gets none if it will fit
// when the tasks have ended that are on their way out. It tries `count` tasks, from the one with the
// index `first`.
std::optional<TaskRoomPlan> next_room_plan(const state::Draft& draft,
                                           const state::Liveness& liveness, size_t first = 0,
                                           size_t count = SIZE_MAX);

class RoomMaker {
 public:
  // Call this when the tables have changed.
  void on_event(const state::Event& event);

  // Call this on the draft between the control loop and the scheduler. Without `may_begin`, it begins
  // no move. Returns when the next run is due if nothing changes before, or kNever.
  Instant run(state::Draft& draft, const state::Liveness& liveness, Instant now, WallTime wall,
              Prng& prng, bool may_begin);

  // Returns true while a plan is under way. No other task may move then.
  bool is_busy() const { return plan_ || !watched_.empty(); }
  const RoomMoves& moves() const { return moves_; }

 private:
  struct WatchedMove {
    TaskId task;
    state::Ref<Task> old;  // as it was when the move began
    Instant deadline;
    Instant serving_since = kNever;
  };
  struct Step;

  void restore(const Step& step);
  bool watch(Step& step, WatchedMove& move);
  void go_back(Step& step, const WatchedMove& move, const Task& moved, bool has_failed);
  bool is_moving(const Step& step) const;
  void search(Step& step);
  void advance(Step& step);

  std::optional<TaskRoomPlan> plan_;  // without the moves that have begun
  std::vector<WatchedMove> watched_;
  TaskId last_moved_;  // the old task of the last move
  RoomMoves moves_;
  bool is_started_ = false;
  bool may_lack_room_ = true;  // a task has lacked room since the last search that found none
  bool has_changed_ = true;    // since the last search began with the first task
  size_t searched_count_ = 0;  // the tasks that have no plan, while others are still to be tried
  uint64_t seen_liveness_changes_ = 0;
  Instant next_search_at_;
};

}  // namespace es::scheduler
