#pragma once
// Candidate: a node with the data that the scheduler needs, kept up to date while a run places
// tasks.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/model/node.h"
#include "core/model/resources.h"
#include "core/state/draft.h"
#include "core/state/liveness.h"
#include "core/state/node_usage.h"

namespace es::placement {

// Room that a node keeps free for one slot, which has no task there at the moment.
struct Standby {
  VolumeClaim slot;
  Resources resources;
  bool is_for_failover = false;
  // Set if a release has stopped the slot's service. A step that shares its data may use the room,
  // because the service may have stopped for that step.
  state::Ref<Service> stopped = {};

  bool operator==(const Standby&) const = default;
};

struct Candidate {
  state::Ref<Node> node;
  NodeState state = NodeState::kUnknown;
  Resources free;                               // allocatable minus the reservations in the tables
  const state::NodeUsage* committed = nullptr;  // use in the tables; valid until they change
  state::NodeUsage drafted;                     // by the draft and by moves; may be negative

  bool has_inventory = false;  // see Liveness::has_inventory()
  bool is_isolated = false;    // see state::is_isolated()
  // For the slots that would fail over to the node, or are about to start on it again.
  std::vector<Standby> standby = {};
  state::Ref<Cluster> cluster = {};  // for the peaks of services

  // Returns `free` without what is kept for other slots than that of the task.
  Resources free_for(const Task& task) const;
  // Returns what the task could reserve now, which is free_for() less the draft's reservations.
  Resources room_for(const Task& task) const;
  // Counts the task, in the place of what was kept for it.
  void add(const Task& task);

  // Returns true if the node takes new tasks. A node that has just returned takes none until it is
  // decided which of its old tasks resume.
  bool is_available() const {
    return state == NodeState::kReady && disconnected_count() == 0 &&
           node->spec.availability == NodeAvailability::kActive;
  }
  bool is_impaired() const { return node->description.board.is_impaired(); }
  int64_t held_count() const { return committed->held_count + drafted.held_count; }
  int64_t task_count() const { return committed->task_count + drafted.task_count; }
  int64_t expected_memory_bytes() const {
    return committed->expected_memory_bytes(cluster.get()) +
           drafted.expected_memory_bytes(cluster.get());
  }
  int64_t disconnected_count() const {
    return committed->disconnected_count + drafted.disconnected_count;
  }
  int64_t count_of(ServiceId service) const {
    return committed->count_of(service) + drafted.count_of(service);
  }
};

// Returns the node as a candidate for a task that is already on it, without counting that task. It
// is ready and has reported its volumes. It keeps room for failovers, but none for slots that restart.
Candidate candidate_without(const state::Draft& draft, const state::Ref<Node>& node,
                            const Task& task);

// Returns true if the room that nodes keep for the service's slots may be another after this change.
bool may_change_kept_room(const state::Altered<Service>& service);

// All nodes that run tasks, in the order in which they joined. If everything else is equal, the
// scheduler chooses the oldest member.
class Candidates {
 public:
  Candidates(const state::Draft& draft, const state::Liveness& liveness);

  const std::vector<Candidate>& all() const { return all_; }
  // The node's position in all(). Nothing if the node is gone or runs no tasks.
  std::optional<size_t> index_of(NodeId node) const;

  // Call these when the draft adds a task to its node, or removes it.
  void add(const Task& task);
  void remove(const Task& task);
  // Has the node keep this room, too. No effect if it is gone.
  void keep(NodeId node, Standby room);

  // Returns the same nodes with so many resources that each task fits. A task that finds a node only
  // among these lacks nothing but room.
  Candidates with_unlimited_resources() const;

 private:
  void keep_room_of_tied_slots(const state::Draft& draft);

  std::vector<Candidate> all_;
  std::map<NodeId, size_t> indexes_;
};

}  // namespace es::placement
