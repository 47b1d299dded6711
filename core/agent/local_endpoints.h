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
  // The members of wire::Endpoint with these names.
  struct Traffic {
    bool is_running = false;
    bool is_fallback = false;
    bool is_starting = false;
    bool operator==(const Traffic&) const = default;
  };
  using TrafficOf = std::function<Traffic(TaskId task, Traffic according_to_leader)>;

  explicit LocalEndpoints(NodeId self) : self_(self) {}

  // Call this with each update for the data plane. Corrects the endpoints of this node in it.
  void correct(UpdateNetwork& update, const TrafficOf& traffic_of);
  // Returns the endpoints for which `traffic_of` has changed since, if there are any.
  std::optional<UpdateNetwork> take_changes(const TrafficOf& traffic_of);

 private:
  struct Own {
    wire::Endpoint endpoint;  // as the data plane has it
    Traffic according_to_leader;

    // Returns true if `endpoint` has changed.
    bool follow(const TrafficOf& traffic_of);
  };

  NodeId self_;
  std::map<TaskId, Own> own_;
};

}  // namespace es::agent
