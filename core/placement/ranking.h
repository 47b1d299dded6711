#pragma once
// Ranking: chooses the best node for a task among those that pass all filters.

#include <functional>
#include <vector>

#include "core/model/task.h"
#include "core/placement/candidate.h"

namespace es::placement {

// Returns the best of `passing` (indexes into `all`, not empty). An impaired board is chosen only
// if the service fails often on all others. Then come the preferences: at each
// level, it chooses the label value whose nodes (including those that do not pass) have the fewest
// tasks of the service. Then, among these nodes: fewest `failures`, room for the service's peak,
// fewest tasks of the service, lowest memory_load(), fewest tasks, first in `passing`. `failures` is
// 0 unless there are too many.
size_t best_candidate(const Task& task, const std::vector<Candidate>& all,
                      const std::vector<size_t>& passing,
                      const std::function<size_t(NodeId)>& failures);

// How full a node would be with one more task. Lower is better, compared in this order.
struct MemoryLoad {
  bool is_below_limit = false;  // The node offers less memory than the task's limit.
  int64_t share_millionths = 0;

  auto operator<=>(const MemoryLoad&) const = default;
};
// Pre: `node` does not count the task.
MemoryLoad memory_load(const Task& task, const Candidate& node);

// Returns how many tasks of the service share each preference's label value with the node
// all[index], then whether the service's peak would overfill that node, and last how many are on
// it. Lower is better, compared in this order.
std::vector<int64_t> spread_load(const Task& task, const std::vector<Candidate>& all, size_t index);

}  // namespace es::placement
