#pragma once
// The version that each slot has run, while a release changes its service
// (docs/internals/design/releases.md#slots). The history of a slot cannot say that, because it is
// short, and has tasks that never started.

#include "core/orchestrator/slot.h"

namespace es::orchestrator {

// Updates Service::slot_versions and Service::started_version from the tasks that should work. Call
// this before any of them is stopped.
void record_slot_versions(Round& round, ServiceId id);

// The slot then gets no further task of its earlier version.
void forget_slot_version(Round& round, const SlotKey& slot);

// Returns true if the task has had a container, or its node may have started one without a report yet.
bool may_have_started(const Task& task);

// Gives `successor` the version of its slot if a failed release has left that untouched. Otherwise,
// each crash or power cut would spread the failed version.
void keep_untouched_version(const Round& round, const Service& service, const Task& predecessor,
                            Task& successor);

// Returns a task of the slot's earlier version, if the slot is down only because no node takes
// `successor`. `slot` has all its tasks.
std::optional<Task> new_stand_in(Round& round, const Service& service, const Slot& slot,
                                 const Task& successor);

inline bool stands_in(const Service& service, const Task& task) {
  return task.stands_in_for == service.spec_version && is_rolling_out(service);
}

}  // namespace es::orchestrator
