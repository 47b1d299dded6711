#pragma once
// GossipKeys: decides when to replace the gossip keys, like SwarmKit's key manager. A rotation has
// three steps: introduce a new key, which all nodes accept but do not use yet; encrypt with the new
// key; drop the old key. Each step is a log entry, so a new leader can continue the rotation.
// Between the steps, the leader waits for kKeyPropagationDelay. By then, all nodes with a session
// have the new keys, so no node loses contact. Nodes receive keys only through their session, which
// a removed node no longer has. Therefore, its keys are useless 2 × kKeyPropagationDelay after its
// removal.

#include <optional>
#include <string>

#include "core/base/time.h"
#include "core/model/cluster.h"
#include "core/node/session/leader_link.h"
#include "core/node/step.h"
#include "core/state/draft.h"

namespace es::node {

constexpr size_t kGossipKeyBytes = 16;
// Time between the steps of a rotation. Must exceed a session check and its timeout, so that a node
// that missed the new keys has opened a new session by then.
constexpr Duration kKeyPropagationDelay = kSessionCheckInterval + kSessionReplyTimeout + seconds(2);
// In this time, 512 nodes seal fewer than 2^32 datagrams, the limit for random nonces (NIST SP
// 800-38D §8.3).
constexpr Duration kKeyRotationInterval = hours(7 * 24);

class GossipKeys {
 public:
  // For a new leader.
  GossipKeys(Instant now, WallTime wall, const Cluster& cluster);

  // Writes the next step to the draft if it is due, or if the draft removes a node.
  void process(Step& step, state::Draft& draft);
  // Takes the next step if it is due. Returns true if it changed `cluster`. Requests a secret if it
  // needs one.
  bool advance(Step& step, Cluster& cluster);
  void secret_drawn(Instant now, std::string secret);
  Instant next_deadline() const { return next_step_; }
  // A node that knows the keys was removed. The next rotation starts now, or when the current one
  // is over.
  void removed(Instant now, const Cluster& cluster) {
    if (cluster.gossip_key_step == GossipKeyStep::kSteady) next_step_ = earlier(next_step_, now);
  }

 private:
  Instant next_step_;
  bool drawing_ = false;
  std::optional<std::string> secret_;
};

}  // namespace es::node
