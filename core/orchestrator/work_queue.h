#pragma once
// WorkQueue: the objects that the control loop has to reconcile, now or at a deadline. An object is
// queued at most once, like in the delaying queue of Kubernetes' client-go.

#include <map>
#include <set>
#include <utility>

#include "core/base/time.h"

namespace es::orchestrator {

template <class Id>
class WorkQueue {
 public:
  void add(const Id& id) { due_.insert(id); }

  // Replaces the object's earlier deadline. kNever: only add() makes it due.
  void set_deadline(const Id& id, Instant at) {
    const auto old = deadlines_.extract(id);
    if (!old.empty()) by_time_.erase({old.mapped(), id});
    if (at == kNever) return;
    deadlines_.emplace(id, at);
    by_time_.emplace(at, id);
  }

  // Removes and returns the objects that are due. Deadlines stay until they are set again.
  std::set<Id> take(Instant now) {
    for (const auto& [at, id] : by_time_) {
      if (at > now) break;
      due_.insert(id);
    }
    return std::exchange(due_, {});
  }

  // Returns the earliest deadline, or kNever.
  Instant next_deadline() const { return by_time_.empty() ? kNever : by_time_.begin()->first; }

 private:
  std::set<Id> due_;
  std::map<Id, Instant> deadlines_;
  std::set<std::pair<Instant, Id>> by_time_;
};

}  // namespace es::orchestrator
