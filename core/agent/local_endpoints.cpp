#include "core/agent/local_endpoints.h"

#include <utility>

namespace es::agent {

void LocalEndpoints::correct(UpdateNetwork& update, const IsRunning& is_running) {
  for (const wire::NetworkStateId id : update.removed) own_.erase(TaskId{id.bits});
  for (wire::NetworkState& state : update.put) {
    auto* endpoint = std::get_if<wire::Endpoint>(&state);
    if (endpoint == nullptr || endpoint->node != self_) continue;
    const bool according_to_leader = endpoint->is_running;
    endpoint->is_running = is_running(endpoint->id, according_to_leader);
    own_[endpoint->id] = {*endpoint, according_to_leader};
  }
}

std::optional<UpdateNetwork> LocalEndpoints::take_changes(const IsRunning& is_running) {
  UpdateNetwork update;
  for (auto& [id, own] : own_) {
    const bool current = is_running(id, own.according_to_leader);
    if (std::exchange(own.endpoint.is_running, current) != current)
      update.put.emplace_back(own.endpoint);
  }
  return update.put.empty() ? std::nullopt : std::optional(std::move(update));
}

}  // namespace es::agent
