#pragma once
// The first phase of a release: the nodes of its services fetch the new images. Each gets a task
// that is only prepared, and never started. These tasks have the release's ID in the place of a
// service's, and the reaper removes them when the phase ends.

#include "core/orchestrator/round.h"

namespace es::orchestrator {

inline ServiceId pull_owner(const StackRelease& release) { return ServiceId{release.id.bits}; }

struct PullProgress {
  bool is_done = true;      // a node that is down, or cannot take the task, does not count
  std::string wait_reason;  // "SERVICE: REASON" while the source of an image cannot be reached
  std::string failure;      // the same for an image that cannot be fetched
  Labels messages;          // what a node does, by the name of the service
};

PullProgress pull_progress(const state::Draft& draft, const state::Liveness& liveness,
                           const StackRelease& release);

// Creates the tasks that are missing, and repeats with a backoff those that have met an outage.
// `retry_times` is the leader's memory for that.
void pull_images(Round& round, const StackRelease& release, std::map<TaskId, Instant>& retry_times);

}  // namespace es::orchestrator
