#pragma once
// ManagerCount: how far a cluster is from the number of managers that it keeps
// (docs/internals/design/operation.md#laptops).

#include <string>

#include "core/model/manager_policy.h"

namespace es::client::cli {

struct ManagerCount {
  ManagerPolicy policy;
  bool has_autolock = false;
  size_t present = 0;    // managers and candidates
  size_t down = 0;       // of those
  size_t reachable = 0;  // managers that are in Raft, and answer

  // Returns true if the leader promotes candidates.
  bool is_automatic() const { return policy.count > 0 && !has_autolock; }
};

// `endpoint` is that of a manager. Errors: those of the daemon, also if it has no quorum.
Result<ManagerCount> fetch_manager_count(const std::string& endpoint);

}  // namespace es::client::cli
