#pragma once
// Change: the payload of a Raft entry that modifies the replicated tables. It is applied completely
// or not at all.

#include <cstdint>
#include <optional>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/task.h"
#include "core/state/objects.h"

namespace es::state {

// SwarmKit's limits for one transaction (manager/state/store/memory.go). The proposer splits larger
// changes.
constexpr size_t kMaxChangeActions = 200;
constexpr size_t kMaxChangeBytes = 1'500'000;  // encoded

using ObjectId = Id<struct ObjectTag>;

// Removes an object. No effect if it is already gone. `based_on` is 0 or the object's current
// version.
struct Removal {
  uint32_t kind = 0;  // see kKind
  ObjectId id;
  Version based_on;

  static constexpr auto kFields =
      field_list(field(1, "Kind", &Removal::kind), field(2, "ID", &Removal::id),
                 field(3, "BasedOn", &Removal::based_on));
  bool operator==(const Removal&) const = default;
};

// A new task with the spec of its service, which the entry does not repeat. `task.spec` is empty
// and `task.spec_version` must be the service's when the change is applied.
struct TaskOfService {
  Task task;

  static constexpr auto kFields = field_list(field(1, "Task", &TaskOfService::task));
  bool operator==(const TaskOfService&) const = default;
};

// The parts of a task that can change. Each part only moves forward (observed and desired state
// rise, the node and the addresses are set once), so updates by the leader and reports by agents
// merge in any order and need no version. apply() ignores a part that would move back, and an
// update of a task that is gone. The exception is a task that resumes (see Connectivity).
struct TaskUpdate {
  TaskId id;
  std::optional<NodeId> node_id;
  std::optional<TaskStatus> status;
  std::optional<TaskState> desired_state;
  std::vector<NetworkAddress> addresses = {};  // empty: unchanged
  std::optional<Connectivity> connectivity = {};

  static constexpr auto kFields = field_list(
      field(1, "ID", &TaskUpdate::id), field(2, "NodeID", &TaskUpdate::node_id),
      field(3, "Status", &TaskUpdate::status), field(4, "DesiredState", &TaskUpdate::desired_state),
      field(5, "Addresses", &TaskUpdate::addresses),
      field(6, "Connectivity", &TaskUpdate::connectivity));
  bool operator==(const TaskUpdate&) const = default;
};

template <class T>
using Itself = T;

// An object as an action creates or replaces that object. If meta.version is 0, the object is new.
// Any other version must be the object's current one.
using Action = MadeOf<std::variant, Itself, LaterObjects, Cluster, Node, Service, Task,
                      TaskOfService, TaskUpdate, Removal>::type;

// The number of an object's kind: its position in Action.
template <class T>
constexpr uint32_t kKind = []<class... A>(std::variant<A...>*) {
  uint32_t position = 0;
  static_cast<void>(((std::is_same_v<T, A> || (++position, false)) || ...));
  return position;
}(static_cast<Action*>(nullptr));

// Lets the proposer recognize its own change when it is applied. Sequences of one node never
// repeat.
struct ChangeId {
  NodeId origin;
  uint64_t sequence = 0;

  static constexpr auto kFields =
      field_list(field(1, "Origin", &ChangeId::origin), field(2, "Sequence", &ChangeId::sequence));
  auto operator<=>(const ChangeId&) const = default;
};

struct Change {
  ChangeId id;
  WallTime stamped_at;  // the proposer's clock; becomes created_at and updated_at
  std::vector<Action> actions;
  // The proposer's commit index. A manager that restarts applies its log up to there without a
  // leader, and the disk needs no write of its own for that.
  uint64_t commit_index = 0;

  static constexpr auto kFields = field_list(
      field(1, "ID", &Change::id), field(2, "StampedAt", &Change::stamped_at),
      field(3, "Actions", &Change::actions), field(4, "CommitIndex", &Change::commit_index));
};

// Decodes the change in a log entry. `level`: the feature level of the manager that reads it.
// Errors: kCorrupt; kUnsupported if a newer version wrote something that this level does not know.
Result<Change> read_change(std::string_view bytes, uint32_t level);

// Splits the actions into runs that each fit into one change. Keeps the order. An action that is
// too large by itself gets its own run.
std::vector<std::vector<Action>> split(std::vector<Action> actions,
                                       size_t max_actions = kMaxChangeActions,
                                       size_t max_bytes = kMaxChangeBytes);

// Returns a copy of `task` with an empty spec.
Task without_spec(const Task& task);

}  // namespace es::state
