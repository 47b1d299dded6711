#pragma once
// SharedWriters: finds the only replicas on shared storage that no other node could replace. Their nodes
// let them outlive the daemon (docs/internals/design/volumes.md#shared-storage).

#include <map>
#include <optional>
#include <vector>

#include "core/state/liveness.h"
#include "core/state/tables.h"

namespace es::dispatcher {

// See Task::is_only_replica.
bool is_only_replica(const state::Ref<Service>& service);

class SharedWriters {
 public:
  // Call this for each change of the tables.
  void on_event(const state::Event& event);
  // Returns the nodes whose irreplaceable_on() has changed.
  std::vector<NodeId> update(const state::Tables& tables, const state::Liveness& liveness);
  // See wire::VolumeAssignments::irreplaceable.
  std::vector<ServiceId> irreplaceable_on(NodeId node) const;

 private:
  std::optional<std::vector<ServiceId>> services_;  // that may write to shared storage
  std::map<NodeId, std::vector<ServiceId>> irreplaceable_;
  uint64_t liveness_changes_ = 0;
  bool is_dirty_ = true;
};

}  // namespace es::dispatcher
