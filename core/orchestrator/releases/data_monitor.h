#pragma once
// DataMonitor: finds out whether a new version has changed a file of its data. One that has failed
// without a change goes back, like a service without data
// (docs/internals/design/releases.md#going-back).
//
// A node checks each container when it ends, and the leader adds the results up in its memory. So a
// new leader knows nothing, and keeps the failed version. Each other doubt has the same effect.

#include <map>
#include <set>

#include "core/orchestrator/round.h"

namespace es::orchestrator {

class DataMonitor {
 public:
  // Call this when a release has applied a version. `before` is null if the service is new.
  void begin(const state::Draft& draft, const Service* before, const Service& after);
  // Call this at the start of each round, before the ended tasks leave the history.
  void observe(const Round& round);
  // Asks the nodes to check the tasks that this draft has created for the service.
  void mark_new_tasks(state::Draft& draft, ServiceId id) const;

  // Stops the failed versions that only their data would keep from going back. Returns true when each
  // has its verdict. Pre: the release is rolling back.
  bool judge(Round& round, const StackRelease& release);
  // The services that judge() has stopped in this round. They must start no task.
  const std::set<ServiceId>& stopped() const { return stopped_; }
  // Returns true if judge() has stopped the version, and none of its containers has changed a file.
  bool is_unchanged(ServiceId id) const { return stopped_.contains(id) && versions_.contains(id); }
  // Call this when the verdicts for the release have been carried out. Its services may run again.
  void finish(const state::Draft& draft, const StackRelease& release);

 private:
  // A version of which no container has changed a file so far.
  struct Version {
    Shared<TaskSpec> spec;
    uint64_t begin_index = 0;  // Its tasks are newer than this entry of the log.
    std::map<NodeId, uint64_t> incarnations = {};  // Of the nodes that have had its tasks.
    Instant stop_deadline = kNever;                // Set when judge() stops it.
  };

  static std::vector<state::Ref<Task>> tasks_of(const state::Draft& draft, ServiceId id,
                                                const Version& version);
  static bool is_still_unchanged(const state::Draft& draft, ServiceId id, Version& version);
  bool has_other_writer(const state::Draft& draft, const StackRelease& release,
                        const Service& service, const std::set<ServiceId>& failed) const;
  bool stop(Round& round, ServiceId id);

  std::map<ServiceId, Version> versions_;
  std::set<ServiceId> stopped_;
};

}  // namespace es::orchestrator
