#include "core/agent/local_endpoints.h"

#include <utility>

namespace es::agent {

bool LocalEndpoints::Own::follow(const TrafficOf& traffic_of) {
  const Traffic before{endpoint.is_running, endpoint.is_fallback, endpoint.is_starting};
  const Traffic current = traffic_of(endpoint.id, according_to_leader);
  endpoint.is_running = current.is_running;
  endpoint.is_fallback = current.is_fallback;
  endpoint.is_starting = current.is_starting;
  return current != before;
}

void LocalEndpoints::correct(UpdateNetwork& update, const TrafficOf& traffic_of) {
  for (const wire::NetworkStateId id : update.removed) own_.erase(TaskId{id.bits});
  for (wire::NetworkState& state : update.put) {
    auto* endpoint = std::get_if<wire::Endpoint>(&state);
    if (endpoint == nullptr) continue;
    // A task that was pending in a backup may have run here, and have got another node since the restore.
    if (endpoint->node != self_) {
      own_.erase(endpoint->id);
      continue;
    }
    Own& own = own_[endpoint->id] = {
        *endpoint, {endpoint->is_running, endpoint->is_fallback, endpoint->is_starting}};
    if (own.follow(traffic_of)) *endpoint = own.endpoint;
  }
}

std::optional<UpdateNetwork> LocalEndpoints::take_changes(const TrafficOf& traffic_of) {
  UpdateNetwork update;
  for (auto& [id, own] : own_) {
    if (own.follow(traffic_of)) update.put.emplace_back(own.endpoint);
  }
  return update.put.empty() ? std::nullopt : std::optional(std::move(update));
}

}  // namespace es::agent
