#include "core/node/leader/gossip_keys.h"

#include <algorithm>
#include <utility>

namespace es::node {

namespace {

// Uses the cluster's own time, which never decreases. A wrong clock only makes a rotation early or
// late.
Duration time_until_rotation(WallTime wall, const Cluster& cluster) {
  // Written before keys had an age
  if (cluster.gossip_key_since == WallTime{}) return kKeyRotationInterval;
  const Duration age = std::max(wall, cluster.time_floor) - cluster.gossip_key_since;
  return std::clamp(kKeyRotationInterval - age, Duration{}, kKeyRotationInterval);
}

}  // namespace

GossipKeys::GossipKeys(Instant now, WallTime wall, const Cluster& cluster) {
  if (cluster.gossip_key_step != GossipKeyStep::kSteady)
    next_step_ = now + kKeyPropagationDelay;
  else
    next_step_ = cluster.gossip_keys_compromised ? now : now + time_until_rotation(wall, cluster);
}

void GossipKeys::secret_drawn(Instant now, std::string secret) {
  drawing_ = false;
  next_step_ = earlier(next_step_, now);
  secret_ = std::move(secret);
}

void GossipKeys::process(Step& step, state::Draft& draft) {
  const auto before = draft.base().cluster();
  const auto drafted = draft.cluster();
  const bool removal = drafted != before && drafted->removed_nodes != before->removed_nodes;
  if (!removal && step.now < next_step_) return;
  Cluster cluster = *drafted;
  const bool is_newly_exposed = removal && !std::exchange(cluster.gossip_keys_compromised, true);
  if (removal) removed(step.now, cluster);
  if (advance(step, cluster) || is_newly_exposed) draft.put(std::move(cluster));
}

bool GossipKeys::advance(Step& step, Cluster& cluster) {
  if (step.now < next_step_) return false;
  switch (cluster.gossip_key_step) {
    case GossipKeyStep::kSteady:
      if (!secret_) {
        if (!std::exchange(drawing_, true)) step.out.add(DrawSecret{kGossipKeyBytes});
        next_step_ = step.now + kKeyPropagationDelay;  // at the latest; the secret arrives earlier
        return false;
      }
      cluster.gossip_keys.push_back(std::move(*std::exchange(secret_, std::nullopt)));
      cluster.gossip_keys_compromised = false;
      cluster.gossip_key_step = GossipKeyStep::kIntroduced;
      next_step_ = step.now + kKeyPropagationDelay;
      return true;
    case GossipKeyStep::kIntroduced:
      std::rotate(cluster.gossip_keys.begin(), cluster.gossip_keys.end() - 1,
                  cluster.gossip_keys.end());
      cluster.gossip_key_step = GossipKeyStep::kRetiring;
      cluster.gossip_key_since = std::max(step.wall, cluster.time_floor);
      next_step_ = step.now + kKeyPropagationDelay;
      return true;
    case GossipKeyStep::kRetiring:
      cluster.gossip_keys.resize(1);
      cluster.gossip_key_step = GossipKeyStep::kSteady;
      next_step_ = cluster.gossip_keys_compromised ? step.now : step.now + kKeyRotationInterval;
      return true;
  }
  return false;
}

}  // namespace es::node
