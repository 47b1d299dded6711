#include "core/scheduler/room_maker.h"

#include <algorithm>
#include <map>
#include <utility>
#include <variant>

#include "core/base/text.h"
#include "core/scheduler/moves.h"
#include "core/scheduler/node_filter.h"
#include "core/state/new_task.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/moves.h"

namespace es::scheduler {

namespace {

using placement::Candidates, state::Draft, state::Ref;

// A search costs as much as the cluster is large, so a busy cluster does not repeat it at each change.
constexpr Duration kRoomSearchInterval = milliseconds(500);
// Bounds the time of one search. The other tasks get their turn in the next ones.
constexpr size_t kMaxTasksPerSearch = 4;
// A task that does not serve by then has failed. A large image takes minutes on a slow link.
constexpr Duration kRoomMoveTimeout = minutes(15);

bool lacks_room(const Task& task) {
  return state::needs_node(task) && (task.status.reason == TaskReason::kNoRoom ||
                                     task.status.reason == TaskReason::kAwaitsMoves);
}

bool may_await_drain(const Task& task) {
  return state::needs_node(task) && state::reserves_resources(*task.spec) &&
         (task.status.reason == TaskReason::kVolume || lacks_room(task));
}

// Returns the task's data, if that is on a drained node and has yet to find another one.
volumes::VolumeCopies stranded_data(const Draft& draft, const state::Liveness& liveness,
                                    const Task& task) {
  if (!may_await_drain(task)) return {};
  for (const Ref<VolumeCopy>& copy : placement::volume_constraint_of(draft, task).copies) {
    const Ref<Node> owner = draft.node(copy->node_id);
    if (!owner || owner->spec.availability != NodeAvailability::kDrain || !copy->move_error.empty())
      continue;
    volumes::VolumeCopies copies = volumes::mounted_together(draft, copy);
    if (volumes::check_movable(draft, liveness, copies).ok()) return copies;
  }
  return {};
}

bool needs_room(const Draft& draft, const state::Liveness& liveness, const Task& task) {
  return lacks_room(task) || !stranded_data(draft, liveness, task).empty();
}

// Returns the task for which a plan is made. If a drain moves its data, no volume ties it, and it
// reserves the room of all slots that move with it.
Task planned_task(const Draft& draft, const state::Liveness& liveness, Task task) {
  const volumes::VolumeCopies copies = stranded_data(draft, liveness, task);
  if (copies.empty()) return task;
  TaskSpec& spec = task.spec.own();
  std::erase_if(spec.container.mounts, [](const Mount& one) { return one.is_volume(); });
  spec.container.labels.erase(kAffinityLabel);
  for (const VolumeClaim& claim : volumes::live_claims(draft, copies)) {
    if (claim != VolumeClaim{task.service_name, task.slot})
      state::add(spec.resources.reservations,
                 draft.service_by_name(claim.service)->spec.task->resources.reservations);
  }
  task.slot = UINT64_MAX;  // The anonymous volumes of the real slot would tie it.
  return task;
}

// Returns one task of each group. Those with data come first, and then the largest.
std::vector<Ref<Task>> tasks_without_room(const Draft& draft, const state::Liveness& liveness) {
  std::vector<Ref<Task>> tasks;
  for (const auto& [group, ids] : draft.base().waiting_tasks()) {
    Ref<Task> task = draft.task(*ids.begin());
    if (task && needs_room(draft, liveness, *task)) tasks.push_back(std::move(task));
  }
  std::ranges::stable_sort(tasks, std::greater(), [](const Ref<Task>& task) {
    return std::pair(mounts_data(*task->spec), task->spec->resources.reservations.memory_bytes);
  });
  return tasks;
}

// Returns the tasks of the slot that stop as soon as `task` would fit in their place.
std::vector<Ref<Task>> predecessors_of(const Draft& draft, const Task& task) {
  const Ref<Service> service = draft.service(task.service_id);
  std::vector<Ref<Task>> tasks = draft.tasks_of_service(task.service_id);
  std::erase_if(tasks, [&](const Ref<Task>& other) {
    const bool is_of_slot =
        other->slot == task.slot && (task.slot != 0 || other->node_id == task.node_id);
    return !is_of_slot || !state::holds_reservation(*other) ||
           (other->desired_state <= TaskState::kComplete && !(service && is_rolling_out(*service)));
  });
  return tasks;
}

// Returns the tasks that are stopping, and the old ones of slots whose new task has a node.
std::map<TaskId, Ref<Task>> leaving_tasks(const Draft& draft, const state::Liveness& liveness) {
  std::map<TaskId, Ref<Task>> leaving;
  for (const Ref<Service>& service : draft.services()) {
    if (!is_update_in_progress(*service)) continue;
    std::map<std::pair<uint64_t, NodeId>, Ref<Task>> holders;
    for (const Ref<Task>& task : draft.tasks_of_service(service->id)) {
      if (!state::holds_reservation(*task) || task->desired_state > TaskState::kRunning) continue;
      Ref<Task>& newest = holders[{task->slot, task->slot == 0 ? task->node_id : NodeId()}];
      Ref<Task> older = task;
      if (!newest || creation_index(*task) > creation_index(*newest)) std::swap(newest, older);
      if (older) leaving[older->id] = older;
    }
  }
  for (const Ref<Task>& task : draft.tasks()) {
    if (state::holds_reservation(*task) && task->desired_state > TaskState::kComplete &&
        liveness.of(task->node_id) == NodeState::kReady)
      leaving[task->id] = task;
  }
  return leaving;
}

Candidates without_predecessors(const Draft& draft, Candidates candidates, const Task& task) {
  for (const Ref<Task>& old : predecessors_of(draft, task)) candidates.remove(*old);
  return candidates;
}

// Returns true if the moves that are left still lead to room for the task.
bool still_works(const Draft& draft, const state::Liveness& liveness, TaskRoomPlan& planned) {
  const Ref<Task> waiting = draft.task(planned.task->id);
  if (!waiting || !needs_room(draft, liveness, *waiting)) return false;
  const Task task = planned_task(draft, liveness, *waiting);
  Candidates candidates = without_predecessors(draft, {draft, liveness}, task);
  const auto has_node = [&] {
    return !NodeFilter(draft, liveness, candidates, false).filter_nodes(task).passing.empty();
  };
  if (has_node()) return false;
  const std::vector<Ref<Task>> movable = movable_tasks(draft, liveness);
  for (PlannedMove& move : planned.plan.moves) {
    const auto current =
        std::ranges::find(movable, move.task->id, [](const auto& one) { return one->id; });
    const auto to = candidates.index_of(move.to);
    if (current == movable.end() || !to) return false;
    move.task = *current;
    if (placement::first_failure(placement::request_for(draft, *move.task), candidates.all()[*to]))
      return false;
    apply_move(candidates, move);
  }
  return has_node();
}

std::string waiting_text(const Draft& draft, const RoomPlan& plan) {
  std::vector<std::string> names;
  for (const PlannedMove& move : plan.moves)
    names.push_back(move.task->service_name + "." + std::to_string(move.task->slot));
  return "waiting for room on " + state::hostname_of(draft, plan.node) + ", for which " +
         joined_with(names, ", ") +
         (names.size() == 1 ? " moves to another node" : " move to other nodes");
}

}  // namespace

std::optional<TaskRoomPlan> next_room_plan(const Draft& draft, const state::Liveness& liveness,
                                           size_t first, size_t count) {
  std::vector<Ref<Task>> waiting = tasks_without_room(draft, liveness);
  if (waiting.empty()) return std::nullopt;
  for (Ref<Task>& task : waiting)
    task = std::make_shared<const Task>(planned_task(draft, liveness, *task));
  const std::vector<Ref<Task>> movable = movable_tasks(draft, liveness);
  if (movable.empty()) return std::nullopt;
  Candidates present(draft, liveness);
  Candidates soon = present;
  const std::map<TaskId, Ref<Task>> leaving = leaving_tasks(draft, liveness);
  for (const auto& [id, task] : leaving) soon.remove(*task);
  std::erase_if(waiting, [&](const Ref<Task>& task) {
    Candidates own = soon;
    for (const Ref<Task>& old : predecessors_of(draft, *task)) {
      if (!leaving.contains(old->id)) own.remove(*old);
    }
    const auto passing = NodeFilter(draft, liveness, own, false).filter_nodes(*task).passing;
    if (passing.empty()) return false;
    // No plan may use the room that this task is about to get.
    const Task placed = assigned_to(*task, own.all()[passing.front()].node->id);
    soon = std::move(own);
    soon.add(placed);
    present.add(placed);
    return true;
  });
  for (size_t i = first; i < waiting.size() && i - first < count; ++i) {
    const Ref<Task>& task = waiting[i];
    auto plan =
        plan_room(draft, liveness, without_predecessors(draft, present, *task), *task, movable);
    if (!plan || plan->moves.empty()) continue;
    // A predecessor keeps its room until the end, so no move may count on that room.
    TaskRoomPlan found{task, std::move(*plan)};
    const auto uses_its_room = [&](const Ref<Task>& old) {
      return std::ranges::count(found.plan.moves, old->node_id, &PlannedMove::to) > 0;
    };
    if (std::ranges::none_of(predecessors_of(draft, *task), uses_its_room)) return found;
    plan = plan_room(draft, liveness, present, *task, movable);
    if (plan && !plan->moves.empty()) return TaskRoomPlan{task, std::move(*plan)};
  }
  return std::nullopt;
}

struct RoomMaker::Step {
  Draft& draft;
  const state::Liveness& liveness;
  Instant now;
  WallTime wall;
  Prng& prng;
  Instant wake = kNever;
};

void RoomMaker::on_event(const state::Event& event) {
  has_changed_ = true;
  const auto* task = std::get_if<state::Altered<Task>>(&event);
  // A drain may begin while a task with data is pending already.
  if (std::holds_alternative<state::Altered<Node>>(event)) may_lack_room_ = true;
  if (task != nullptr && task->after && (lacks_room(*task->after) || may_await_drain(*task->after)))
    may_lack_room_ = true;
}

void RoomMaker::restore(const Step& step) {
  for (const auto& [id, task] : step.draft.base().rows<Task>()) {
    const Ref<Task> old = step.draft.task(task->replaces);
    if (old && task->desired_state <= TaskState::kRunning &&
        task->status.state < TaskState::kRunning)
      watched_.push_back({id, old, step.now + kRoomMoveTimeout});
  }
}

// The control loop may have given the slot its next task already.
void RoomMaker::go_back(Step& step, const WatchedMove& move, const Task& moved, bool has_failed) {
  Draft& draft = step.draft;
  // The next plan must count the task that goes back, which has no node yet.
  plan_.reset();
  next_search_at_ = step.now + kRoomSearchInterval;
  Service service = *draft.service(moved.service_id);
  if (moved.desired_state <= TaskState::kRunning) {
    Task stopped = moved;
    stopped.desired_state = TaskState::kShutdown;
    draft.put(std::move(stopped));
  }
  Task back = state::new_task_of(service, TaskId::draw(step.prng), step.wall);
  back.slot = moved.slot;
  back.desired_state = TaskState::kReady;
  back.attempt = moved.attempt;
  bool is_needed = has_failed;
  for (const Ref<Task>& other : draft.tasks_of_service(service.id)) {
    if (other->slot != moved.slot || other->desired_state > TaskState::kRunning) continue;
    is_needed = state::needs_node(*other) && other->node_id.empty();
    if (!is_needed) break;
    back.id = other->id;
    back.meta = other->meta;
  }
  if (has_failed) {
    service.failed_move_version = service.spec_version;
    draft.put(std::move(service));
  }
  if (!is_needed) return;
  const Candidates candidates(draft, step.liveness);
  const auto index = candidates.index_of(move.old->node_id);
  if (index &&
      !placement::first_failure(placement::request_for(draft, back), candidates.all()[*index]))
    back.node_id = move.old->node_id;
  draft.put(std::move(back));
}

// Returns false when the move has ended, in whatever way.
bool RoomMaker::watch(Step& step, WatchedMove& move) {
  const Ref<Task> task = step.draft.task(move.task);
  const Ref<Task> old = step.draft.task(move.old->id);
  const Ref<Service> service = step.draft.service(move.old->service_id);
  if (!task || task->desired_state == TaskState::kRemove || !service || is_suspended(*service))
    return false;
  const bool is_wanted = task->desired_state <= TaskState::kRunning;
  const bool serves = is_wanted && is_serving(task->status);
  const bool is_late = step.now >= move.deadline;
  if (!is_late) step.wake = earlier(step.wake, move.deadline);
  if (old && old->desired_state <= TaskState::kRunning) {
    if (is_wanted && moves_.waiting &&
        !step.draft.base().waiting_tasks().contains(*moves_.waiting)) {
      // Nothing waits for the room any more, so the old task need not stop.
      Task withdrawn = *task;
      withdrawn.desired_state = TaskState::kRemove;
      step.draft.put(std::move(withdrawn));
      return false;
    }
    if (!is_late) return is_wanted;
    // The control loop ends a move whose task has an error, and leaves the old task running.
    Task overdue = *task;
    overdue.status.err = "it has not started in time";
    step.draft.put(std::move(overdue));
    return false;
  }
  if (!old || !state::holds_reservation(*old))
    moves_.ways_back.push_back(
        {move.old->node_id,
         {{service->spec.name, task->slot}, move.old->spec->resources.reservations}});
  if (service->spec_version != task->spec_version) return false;  // The update decides now.
  move.serving_since = serves ? earlier(move.serving_since, step.now) : kNever;
  const bool has_failed = task->status.state == TaskState::kFailed ||
                          task->status.state == TaskState::kRejected ||
                          is_unhealthy(task->status) || (is_late && !serves);
  if (has_failed || !is_wanted) {
    go_back(step, move, *task, has_failed);
    return false;
  }
  if (!serves) return true;
  if (step.now < move.serving_since + kMoveMonitorPeriod) {
    step.wake = earlier(step.wake, move.serving_since + kMoveMonitorPeriod);
    return true;
  }
  if (!old || !state::holds_reservation(*old)) moves_.ways_back.pop_back();
  return false;
}

// The next move begins when the last one serves and its old task has ended.
bool RoomMaker::is_moving(const Step& step) const {
  if (std::ranges::count(watched_, kNever, &WatchedMove::serving_since) > 0) return true;
  const Ref<Task> old = step.draft.task(last_moved_);
  return old && old->desired_state > TaskState::kRunning && state::holds_reservation(*old) &&
         step.liveness.of(old->node_id) == NodeState::kReady;
}

void RoomMaker::search(Step& step) {
  if (step.now < next_search_at_) {
    step.wake = earlier(step.wake, next_search_at_);
    return;
  }
  const size_t waiting_count = tasks_without_room(step.draft, step.liveness).size();
  if (searched_count_ >= waiting_count) searched_count_ = 0;
  if (waiting_count == 0) {
    may_lack_room_ = false;
    return;
  }
  if (searched_count_ == 0) has_changed_ = false;
  next_search_at_ = step.now + kRoomSearchInterval;
  plan_ = next_room_plan(step.draft, step.liveness, searched_count_, kMaxTasksPerSearch);
  searched_count_ += kMaxTasksPerSearch;
  if (plan_ || searched_count_ >= waiting_count) searched_count_ = 0;
  if (plan_) {
    moves_.waiting = state::group_of(*step.draft.task(plan_->task->id));
    moves_.reason = waiting_text(step.draft, plan_->plan);
  } else if (has_changed_ || searched_count_ > 0) {
    step.wake = earlier(step.wake, next_search_at_);
  }
}

void RoomMaker::advance(Step& step) {
  Draft& draft = step.draft;
  const PlannedMove move = plan_->plan.moves.front();
  Candidates candidates(draft, step.liveness);
  for (const auto& [node, room] : moves_.ways_back) candidates.keep(node, room);
  // The room that an earlier move has left is free only after its monitor period.
  if (placement::first_failure(placement::request_for(draft, *move.task),
                               candidates.all()[*candidates.index_of(move.to)])) {
    if (watched_.empty()) plan_.reset();
    return;
  }
  const Service& service = *draft.service(move.task->service_id);
  Task task =
      new_moving_task(draft, service, *move.task, move.to, TaskId::draw(step.prng), step.wall);
  watched_.push_back({task.id, move.task, step.now + kRoomMoveTimeout});
  last_moved_ = move.task->id;
  draft.put(std::move(task));
  plan_->plan.moves.erase(plan_->plan.moves.begin());
}

Instant RoomMaker::run(Draft& draft, const state::Liveness& liveness, Instant now, WallTime wall,
                       Prng& prng, bool may_begin) {
  Step step{draft, liveness, now, wall, prng};
  if (!std::exchange(is_started_, true)) restore(step);
  if (std::exchange(seen_liveness_changes_, liveness.changes()) != liveness.changes())
    has_changed_ = true;
  moves_.ways_back.clear();
  for (WatchedMove& move : std::exchange(watched_, {})) {
    if (watch(step, move))
      watched_.push_back(std::move(move));
    else
      has_changed_ = true;
  }
  if (!may_begin || is_moving(step)) return step.wake;
  if (plan_ && (plan_->plan.moves.empty() || !still_works(draft, liveness, *plan_))) plan_.reset();
  if (!is_busy() && may_lack_room_ && (has_changed_ || searched_count_ > 0)) search(step);
  if (plan_) advance(step);
  if (!is_busy()) moves_.waiting.reset();
  return step.wake;
}

}  // namespace es::scheduler
