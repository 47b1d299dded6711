#include "tests/sim/placement_workload.h"

#include <algorithm>

#include "core/scheduler/room_maker.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"

namespace es::sim {

namespace {

constexpr const char* kTightStackName = "tight";
constexpr size_t kMaxTightServices = 14;
// It covers the slowest update, and some plans after it.
constexpr int kPlacementTimeoutSeconds = 300;
// Above the delay after which tasks move back to a node that has flapped.
constexpr int kQuietSeconds = 130;
// Above the monitor period of a release, after which its services may move.
constexpr int kBriefQuietSeconds = 10;

state::Liveness liveness_seen_by(const Board& leader) {
  state::Liveness liveness;
  for (const auto& [id, node] : leader.node()->tables()->rows<es::Node>()) {
    liveness.set(id, leader.node()->liveness(id));
    liveness.set_has_inventory(id);
  }
  return liveness;
}

int64_t reserved_mib(const Task& task) {
  return task.spec->resources.reservations.memory_bytes >> 20;
}

std::string slot_text(const Task& task) {
  return task.service_name + "." + std::to_string(task.slot);
}

}  // namespace

int64_t PlacementWorkload::draw_memory_bytes() {
  return std::array<int64_t, 5>{348, 776, 776, 1'598, 3'518}[prng_.below(5)] << 20;
}

void PlacementWorkload::add_service(int64_t memory_bytes) {
  ServiceSpec spec;
  spec.name = "app" + std::to_string(++counter_);
  spec.labels[kStackLabel] = kTightStackName;
  TaskSpec& task = spec.task.own();
  task.resources.reservations.memory_bytes = memory_bytes;
  task.restart.delay = seconds(1);
  task.container.image = prng_.chance(1, 3) ? "slow" : "steady";
  const bool has_data = prng_.chance(1, 3);
  if (has_data) task.container.mounts = {{MountType::kVolume, spec.name, "/data"}};
  const bool has_replicas = !has_data && memory_bytes <= 128 << 20 && prng_.chance(1, 3);
  spec.mode.replicated = ReplicatedMode{has_replicas ? 2u : 1u};
  if (!has_data && prng_.chance(1, 3)) spec.update.emplace().order = UpdateOrder::kStartFirst;
  if (prng_.chance(1, 10))
    task.placement.constraints = {"node.hostname==" +
                                  cluster_.board(prng_.below(cluster_.size())).name()};
  services_.push_back(std::move(spec));
}

void PlacementWorkload::deploy() {
  Board* const leader = cluster_.leader();
  if (leader == nullptr) return;
  StackRelease release;
  release.stack = kTightStackName;
  release.services = services_;
  release.origin.request_id = std::to_string(++counter_);
  leader->command(orchestrator::SubmitRelease{{std::move(release)}, true}, [](const auto&) {});
}

void PlacementWorkload::start() {
  cluster_.world().script.by_image["slow"].stops_after = seconds(3);
  int64_t left = 0;
  for (size_t i = 0; i < cluster_.size(); ++i)
    left += cluster_.board(i).description().resources.memory_bytes;
  const int64_t largest = left / 4;
  left = left / 100 * static_cast<int64_t>(65 + prng_.below(25));
  while (left > 64 << 20 && services_.size() < kMaxTightServices - 2) {
    const int64_t bytes = std::min({int64_t{64} << 20 << prng_.below(5), left, largest});
    add_service(bytes >> 20 << 20);
    left -= bytes * static_cast<int64_t>(slot_count_of(services_.back().mode));
  }
  deploy();
  cluster_.run(seconds(8));
}

void PlacementWorkload::edit() {
  const size_t index = prng_.below(services_.size());
  const uint64_t choice = prng_.below(6);
  if (choice == 0) {
    const std::string setting = "SETTING=" + std::to_string(++counter_);
    for (ServiceSpec& spec : services_) spec.task.own().container.env = {setting};
  } else if (choice <= 2) {
    int64_t& bytes = services_[index].task.own().resources.reservations.memory_bytes;
    bytes = bytes >= 1'024 << 20 ? bytes / 2 : bytes * 2;
  } else if (choice == 3 && services_.size() > 1) {
    services_.erase(services_.begin() + static_cast<ptrdiff_t>(index));
  } else if (services_.size() < kMaxTightServices) {
    add_service(int64_t{256} << 20 << prng_.below(3));
  }
  deploy();
}

void PlacementWorkload::crash_one() {
  Board& board = cluster_.board(prng_.below(cluster_.size()));
  const std::set<TaskId> running = board.runtime().running();
  if (!board.is_up() || running.empty()) return;
  const auto index = static_cast<ptrdiff_t>(prng_.below(running.size()));
  board.runtime().kill(*std::next(running.begin(), index), 137);
}

// No update or restart gives a tied task's room to another task. So a task with data never lacks room
// if the one before it had as much on that node. A service that has left the files has given its room
// up, even if a failed release brings it back.
void PlacementWorkload::check_kept_room() {
  Board* const leader = cluster_.leader();
  if (leader == nullptr || !violation_.empty()) return;
  const state::Draft draft(*leader->node()->tables());
  for (const state::Ref<Task>& task : draft.tasks()) {
    if (!state::needs_node(*task) || task->status.reason < TaskReason::kNoRoom ||
        std::ranges::count(services_, task->service_name, &ServiceSpec::name) == 0)
      continue;
    state::Ref<Task> last;
    bool is_held = false;  // An older task than `last` may be slow to stop.
    for (const state::Ref<Task>& other : draft.tasks_of_service(task->service_id)) {
      is_held = is_held || state::holds_reservation(*other);
      if (!other->node_id.empty() && (!last || creation_index(*other) > creation_index(*last)))
        last = other;
    }
    if (!last || is_held || reserved_mib(*last) < reserved_mib(*task)) continue;
    const auto copy = state::copy_on(draft, task->service_name, last->node_id);
    if (copy && copy->state == CopyState::kBound)
      violation_ = slot_text(*task) + " has lost its room" + describe();
  }
}

void PlacementWorkload::step() {
  check_kept_room();
  if (prng_.chance(1, 6)) edit();
  if (prng_.chance(1, 6)) crash_one();
}

// No task stays pending that fits, or for which the planner has a plan, and each other one runs.
std::string PlacementWorkload::check_settled() {
  Board* const leader = cluster_.leader();
  if (leader == nullptr) return "nobody leads";
  const state::Draft draft(*leader->node()->tables());
  const state::Liveness liveness = liveness_seen_by(*leader);
  const placement::Candidates candidates(draft, liveness);
  const std::vector<state::Ref<Task>> movable = scheduler::movable_tasks(draft, liveness);
  std::set<std::string> filled;
  for (const state::Ref<Task>& task : draft.tasks()) {
    if (is_terminal(task->status.state) || task->service_name == kPullTaskName) continue;
    filled.insert(slot_text(*task));
    if (!state::needs_node(*task)) {
      if (task->desired_state != TaskState::kRunning || !is_serving(task->status))
        return slot_text(*task) + " neither runs nor waits for a node";
    } else if (task->status.reason == TaskReason::kAwaitsMoves ||
               scheduler::plan_room(draft, liveness, candidates, *task, movable)) {
      return slot_text(*task) + " stays pending although there is a plan";
    }
  }
  if (const auto planned = scheduler::next_room_plan(draft, liveness))
    return "the plan for " + slot_text(*planned->task) + " is not carried out";
  for (const state::Ref<Service>& service : draft.services()) {
    for (uint64_t slot = 1; slot <= slot_count_of(service->spec.mode); ++slot) {
      if (!is_suspended(*service) &&
          !filled.contains(service->spec.name + "." + std::to_string(slot)))
        return "slot " + std::to_string(slot) + " of " + service->spec.name + " has no task";
    }
  }
  return {};
}

// A cluster that has settled moves nothing.
std::string PlacementWorkload::settle(int goal_seconds) {
  const std::vector<TaskId>& started = cluster_.world().script.started;
  std::string wrong;
  int quiet_seconds = 0;
  for (int second = 0; second < kPlacementTimeoutSeconds + kQuietSeconds; ++second) {
    const size_t started_count = started.size();
    cluster_.run(seconds(1));
    check_kept_room();
    if (!cluster_.violation().empty()) return cluster_.violation();
    if (!violation_.empty()) return violation_;
    if (quiet_seconds < kBriefQuietSeconds) wrong = check_settled();
    if (wrong.empty() && started.size() != started_count) wrong = "tasks start again and again";
    quiet_seconds = wrong.empty() ? quiet_seconds + 1 : 0;
    if (quiet_seconds == goal_seconds) return {};
  }
  return wrong + describe();
}

std::string PlacementWorkload::describe() {
  if (cluster_.tables() == nullptr) return {};
  const state::Draft draft(*cluster_.tables());
  std::string text;
  for (const state::Ref<es::Node>& node : draft.nodes())
    text += "\n    " + node->description.hostname + " offers " +
            std::to_string(node->description.resources.memory_bytes >> 20);
  for (const state::Ref<Service>& service : draft.services()) {
    text += "\n    " + service->spec.name + (mounts_data(*service->spec.task) ? " with data" : "") +
            (service->rollout ? " " + std::string(to_string(service->rollout->stage)) : "");
    for (const state::Ref<Task>& task : draft.tasks_of_service(service->id)) {
      text += " [" + std::to_string(reserved_mib(*task)) + " " +
              std::string(to_string(task->desired_state)) + " " +
              (task->node_id.empty() ? "" : state::hostname_of(draft, task->node_id) + " ") +
              std::string(to_string(task->status.state)) + " " + task->status.err + "]";
    }
  }
  return text;
}

std::string PlacementWorkload::finish() {
  std::string wrong = settle(kQuietSeconds);
  for (int i = 0; i < 4 && wrong.empty(); ++i) {
    edit();
    cluster_.run(milliseconds(static_cast<int64_t>(prng_.below(3'000))));
    crash_one();
    wrong = settle(kBriefQuietSeconds);
  }
  return wrong;
}

}  // namespace es::sim
