#pragma once
// ReschedulePolicy: how long the cluster waits for a node
// (docs/internals/design/tasks.md#lost-nodes). Docker's API has no fields for these settings, and
// its clients drop unknown ones, so they are labels of the cluster.

#include <array>
#include <string_view>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/meta.h"

namespace es {

struct ReschedulePolicy {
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

struct RescheduleSetting {
  std::string_view label;  // its value is a duration such as "90s"
  Duration ReschedulePolicy::* member;
};
inline constexpr std::array kRescheduleSettings{
    RescheduleSetting{"edgeswarm.reschedule.stateful-delay", &ReschedulePolicy::stateful_delay},
    RescheduleSetting{"edgeswarm.reschedule.keep-original", &ReschedulePolicy::keep_original},
    RescheduleSetting{"edgeswarm.reschedule.startup-grace", &ReschedulePolicy::startup_grace},
    RescheduleSetting{"edgeswarm.reschedule.rebalance-delay", &ReschedulePolicy::rebalance_delay}};

// Errors: kInvalid unless `value` is a duration from 0 to 24 h.
Status check_reschedule_label(std::string_view name, std::string_view value);

// Returns the settings in the labels of a cluster. Missing and invalid ones have their defaults.
ReschedulePolicy reschedule_policy_of(const Labels& labels);

}  // namespace es
