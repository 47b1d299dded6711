#pragma once
// ManagerPolicy: how many managers the cluster keeps by itself
// (docs/internals/design/consensus.md#managers). Its settings are labels of the cluster, and the
// mark of a candidate is a label of its node.

#include <string_view>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/stack.h"

namespace es {

constexpr const char* kManagersLabel = "edgeswarm.managers";
constexpr const char* kManagerReplaceDelayLabel = "edgeswarm.managers.replace-delay";
// "true": this worker may be promoted automatically. A node loses the label when it is promoted, so
// that a demotion by the operator lasts.
constexpr const char* kManagerCandidateLabel = "edgeswarm.manager-candidate";

struct ManagerPolicy {
  size_t count = 0;  // 3, 5 or 7; 0: only the operator changes roles
  // A manager that is down for this long is replaced. Above a reboot with a check of the file
  // system, because a new manager must write all of the state to its card.
  Duration replace_delay = minutes(10);

  // Returns true if a new board should be a candidate, in a cluster that has this many managers and
  // candidates together. Those that are down count, because they may return.
  bool needs_candidate(size_t present_count) const { return present_count < count; }
};

// Checks the value of one of the three labels. Errors: kInvalid, with the valid values.
Status check_manager_label(std::string_view name, std::string_view value);
// Missing and invalid settings have their defaults.
ManagerPolicy manager_policy_of(const Labels& cluster_labels);

inline bool is_manager_candidate(const Labels& node_labels) {
  return label_value(node_labels, kManagerCandidateLabel) == "true";
}

}  // namespace es
