#pragma once
// LocalEndpoints: lets the balancers and names of this node follow its own tasks while the leader's
// network state cannot: without a leader, and when the board shuts down.

#include <functional>
#include <map>
#include <optional>

#include "core/agent/effects.h"
#include "core/wire/network.h"

namespace es::agent {

class LocalEndpoints {
 public:
  // Returns whether the task gets traffic. `according_to_leader` is its Endpoint::is_running.
  using IsRunning = std::function<bool(TaskId task, bool according_to_leader)>;

  explicit LocalEndpoints(NodeId self) : self_(self) {}

  // Call this with each update for the data plane. Corrects the endpoints of this node in it.
  void correct(UpdateNetwork& update, const IsRunning& is_running);
  // Returns the endpoints for which `is_running` has changed since, if there are any.
  std::optional<UpdateNetwork> take_changes(const IsRunning& is_running);

 private:
  struct Own {
    wire::Endpoint endpoint;  // as the data plane has it
    bool according_to_leader = false;
  };

  NodeId self_;
  std::map<TaskId, Own> own_;
};

}  // namespace es::agent
