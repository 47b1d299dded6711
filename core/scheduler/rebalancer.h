#pragma once
// Rebalancer: moves stateless tasks back to a node that has returned, spreads a service again on
// request (docs/internals/design/tasks.md#lost-nodes), and has its RoomMaker move tasks for one
// that finds no room. It only begins a move, by adding a task on the new node to the slot. The
// control loop stops the old task when the new one serves.
//
// Each leader has its own. What is left to do is in the tables: Task::home_node and
// Service::is_rebalancing.

#include <map>
#include <set>

#include "core/base/prng.h"
#include "core/model/reschedule_policy.h"
#include "core/placement/candidate.h"
#include "core/scheduler/room_maker.h"
#include "core/state/draft.h"
#include "core/state/event.h"
#include "core/state/liveness.h"

namespace es::scheduler {

// One task moves at a time. After this time, a move that has not ended, for example because its
// image is still being pulled, no longer delays those of other services.
constexpr Duration kMoveTimeout = minutes(2);
// A node that goes down again within this time after its return flaps. Above the longest delay with
// the default ReschedulePolicy.
constexpr Duration kFlapWindow = minutes(5);

class Rebalancer {
 public:
  // Call this when the tables have changed.
  void on_event(const state::Event& event);

  // Call this on the draft between the control loop and the scheduler. Returns when the next run is
  // due if nothing changes before, or kNever.
  Instant run(state::Draft& draft, const state::Liveness& liveness, Instant now, WallTime wall,
              Prng& prng);
  // For the run of the scheduler that follows.
  const RoomMoves& room_moves() const { return room_maker_.moves(); }

 private:
  struct Stability {
    Instant ready_since = kNever;  // kNever: not ready
    Instant returned_at =
        kNever;  // the last time after it was down; kNever: it is down, or was not
    bool is_down = false;
    int flaps = 0;
  };

  Instant spread(state::Draft& draft, const state::Liveness& liveness, Instant now, WallTime wall,
                 Prng& prng);
  void track(const state::Altered<Task>& task);
  void track(const state::Altered<Service>& service);
  void track(const state::Altered<Node>& node);
  template <class T>
  void track(const state::Altered<T>&) {}
  void forget_failed_move(const state::Altered<Task>& task);
  void restore(const state::Tables& tables);
  void observe(const state::Liveness& liveness, Instant now);
  Instant stable_at(NodeId node, const ReschedulePolicy& policy) const;

  std::map<NodeId, std::set<TaskId>> displaced_;  // by home node; tasks that should run
  std::set<ServiceId> requested_;
  // A node that has got tasks of a service back also gets its share of those that were added, or
  // that it had taken over from another node.
  std::set<std::pair<ServiceId, NodeId>> refilling_;
  std::map<NodeId, Stability> nodes_;
  uint64_t seen_liveness_changes_ = 0;
  bool is_started_ = false;
  ServiceId moving_;  // the service of the latest move
  Instant move_deadline_;
  RoomMaker room_maker_;
};

}  // namespace es::scheduler
