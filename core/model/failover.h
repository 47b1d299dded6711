#pragma once
// FailoverPolicy: how long the cluster waits for a node (docs/decisions/0027). Docker's API has no
// fields for these settings, and its clients drop unknown ones, so they are labels of the cluster.

#include <array>
#include <string_view>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/meta.h"

namespace es {

struct FailoverPolicy {
  // A stateful task that is not bound to its node is replaced when the node has been down for this
  // long. Above the time that a board needs to reboot.
  Duration stateful_delay = seconds(60);
  // If a node returns within this time, its tasks stay and their replacements stop.
  Duration keep_original = minutes(10);
  // After the whole site has started, nodes have this long to appear. Boards boot at different
  // speeds, for example because one checks its file system.
  Duration startup_grace = seconds(30);
  // A node that has returned gets its tasks back when it has been ready for this long. The time
  // doubles if the node flaps, twice at most.
  Duration rebalance_delay = seconds(30);
};

struct FailoverSetting {
  std::string_view label;  // its value is a duration such as "90s"
  Duration FailoverPolicy::* member;
};
inline constexpr std::array kFailoverSettings{
    FailoverSetting{"edgeswarm.failover.stateful-delay", &FailoverPolicy::stateful_delay},
    FailoverSetting{"edgeswarm.failover.keep-original", &FailoverPolicy::keep_original},
    FailoverSetting{"edgeswarm.failover.startup-grace", &FailoverPolicy::startup_grace},
    FailoverSetting{"edgeswarm.failover.rebalance-delay", &FailoverPolicy::rebalance_delay}};

// Checks the labels of a cluster that begin with "edgeswarm.failover.". Errors: kInvalid for an
// unknown label, or a value that is not a duration from 0 to 24 h.
Status check_failover_labels(const Labels& labels);

// Returns the settings in the labels of a cluster. Missing and invalid ones have their defaults.
FailoverPolicy failover_policy_of(const Labels& labels);

}  // namespace es
