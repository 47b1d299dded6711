#pragma once
// Volume bindings: which tasks use which copies of named volumes
// (docs/internals/design/volumes.md#bindings).

#include <optional>
#include <string>
#include <vector>

#include "core/model/host_path.h"
#include "core/model/volume_copy.h"
#include "core/state/draft.h"

namespace es::state {

// Returns true if the service has tasks that can be bound: it is not global, and mounts_data() or may
// have anonymous volumes that are data.
bool may_be_bound(const Service& service);

// Returns true if the service's anonymous volumes are data once a container has written to them. Jobs,
// global services and several replicas are meant to start anywhere.
bool has_anonymous_data(const Service& service);

// The names of the anonymous volumes that tie the task to a node.
std::vector<std::string> anonymous_data_of(const Draft& draft, const Task& task);

// The volumes that the task would name on this node, as its mounts describe them, and then those of
// anonymous_data_of().
std::vector<Volume> volumes_on(const Draft& draft, const Task& task, NodeId node,
                               const NodeDescription& description);

// Says which mounts of a task hold data; placement, moves, mirrors and backups all follow from this.
// Returns the names of the bindable volumes that the task would mount on this node, in the order of its
// mounts. Then come the host paths that it writes, or that are bound for a task that does.
std::vector<std::string> bindable_volumes(const Draft& draft, const Task& task, NodeId node,
                                          const NodeDescription& description);

// The tasks on the copy's node that mount it and have not ended.
std::vector<Ref<Task>> tasks_using(const Draft& draft, const VolumeCopy& copy);

// The copy with this name on the node; null: there is none.
Ref<VolumeCopy> copy_on(const Draft& draft, const std::string& name, NodeId node);

// Errors: kConflict if a restore is about to give another volume of the node the data of this one.
// Without it, only a part of a group would be restored.
Status check_not_replacement(const Draft& draft, const std::string& name, NodeId node);

// The phase of the move that takes one of the task's volumes from its node; nothing: there is none.
std::optional<MovePhase> move_phase_of(const Draft& draft, const Task& task);

// The most recent complete mirror of the copy; null: there is none.
const VolumeMirror* newest_mirror(const VolumeCopy& copy);

// Returns the oldest former mirror that is kept because the data of `copy` is damaged. It has a
// SetAside::damage. Null if no damage is known.
Ref<VolumeCopy> sound_copy_of(const Draft& draft, const VolumeCopy& copy);
// Returns "the disk of pi-2 has lost the file base/1", or the like.
std::string damage_text(const Draft& draft, const VolumeDamage& damage);

// The node's host name, or its ID if it was removed.
std::string hostname_of(const Draft& draft, NodeId node);
// The present name of the copy's node, or its last one.
const std::string& hostname_of(const Draft& draft, const VolumeCopy& copy);

// Returns set_aside_name(copy), unless its node has a volume of that name. That happens if a restore
// has brought back the record of a copy that was abandoned before. `State`: Tables or Draft.
template <class State>
std::string unused_set_aside_name(const State& state, const VolumeCopy& copy) {
  const auto is_taken = [&](const std::string& name) {
    for (const auto& other : state.copies_named(name)) {
      if (other->node_id == copy.node_id) return true;
    }
    return false;
  };
  std::string name = set_aside_name(copy);
  for (int number = 2; is_taken(name); ++number)
    name = set_aside_name(copy) + "-" + std::to_string(number);
  return name;
}

}  // namespace es::state
