#include "core/node/membership/own_standing.h"

#include <algorithm>
#include <utility>

namespace es::node {

bool OwnStanding::update(Instant now, HolderStanding deserved) {
  using enum HolderPriority;
  if (!has_network_state_) deserved.priority = std::min(deserved.priority, kDegraded);
  const bool is_healthy = deserved.priority == kHealthy;
  healthy_since_ = is_healthy ? earlier(healthy_since_, now) : kNever;
  leaving_since_ = deserved.priority == kLeaving ? earlier(leaving_since_, now) : kNever;
  if (is_healthy && now < healthy_since_ + kHealthyHoldDown) deserved.priority = kDegraded;
  if (deserved.priority == kLeaving) deserved.has_task = false;
  return std::exchange(standing_, deserved) != deserved;
}

void OwnStanding::link_changed() {
  healthy_since_ = kNever;
  standing_.priority = std::min(standing_.priority, HolderPriority::kDegraded);
}

}  // namespace es::node
