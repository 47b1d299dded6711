#include "core/scheduler/failures.h"

#include <algorithm>
#include <type_traits>

namespace es::scheduler {

namespace {

bool has_failed(const Task& task) {
  return task.status.state == TaskState::kFailed || task.status.state == TaskState::kRejected;
}

}  // namespace

void FailureTracker::observe(const state::Draft& draft, Instant now) {
  if (now >= next_prune_) prune(now);
  draft.each_change([&]<class T>(const state::Altered<T>& altered) {
    if constexpr (std::is_same_v<T, Task>) {
      if (!altered.after || !has_failed(*altered.after) || altered.after->node_id.empty()) return;
      if (!altered.before || has_failed(*altered.before)) return;
      std::deque<Instant>& times =
          by_key_[{altered.after->service_id, altered.after->spec_version, altered.after->node_id}];
      // A node that was too small for the task once will be so again.
      const bool is_evicted = is_node_pressure(altered.after->status.reason);
      times.insert(times.end(), is_evicted ? kFailureThreshold : 1, now);
      while (times.size() > kMaxCountedFailures) times.pop_front();
    }
  });
}

void FailureTracker::prune(Instant now) {
  next_prune_ = now + kFailureWindow;
  std::erase_if(by_key_,
                [&](const auto& entry) { return entry.second.back() + kFailureWindow < now; });
}

size_t FailureTracker::count(ServiceId service, Version spec_version, NodeId node,
                             Instant now) const {
  const auto it = by_key_.find({service, spec_version, node});
  if (it == by_key_.end()) return 0;
  return static_cast<size_t>(std::count_if(it->second.begin(), it->second.end(),
                                           [&](Instant at) { return at + kFailureWindow >= now; }));
}

}  // namespace es::scheduler
