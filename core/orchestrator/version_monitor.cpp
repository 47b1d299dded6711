#include "core/orchestrator/version_monitor.h"

namespace es::orchestrator {

bool has_lasted(Round& round, bool holds, Instant& since, Duration period) {
  since = holds ? earlier(since, round.now) : kNever;
  if (holds && round.now < since + period) round.wake_at(since + period);
  return holds && round.now >= since + period;
}

void VersionMonitor::fail_slot(const SlotKey& slot, TaskId task) {
  if (failed_slots_.insert(slot).second) last_failed_task_ = task;
}

void VersionMonitor::count_crash(const SlotKey& slot, TaskId task, size_t tolerated) {
  std::set<TaskId>& crashes = crashes_[slot];
  if (crashes.size() < kMaxCrashes) crashes.insert(task);
  if (crashes.size() > tolerated) fail_slot(slot, task);
}

void VersionMonitor::observe_unhealthy(Round& round, const std::map<SlotKey, TaskId>& slots) {
  std::erase_if(unhealthy_since_, [&](const auto& known) { return !slots.contains(known.first); });
  for (const auto& [slot, task] : slots) {
    Instant& since = unhealthy_since_.try_emplace(slot, kNever).first->second;
    if (has_lasted(round, true, since, kUnhealthyDeployTimeout)) fail_slot(slot, task);
  }
}

// This is failures / slots > ratio, without floating point.
bool VersionMonitor::has_failed(const UpdateConfig& config, uint64_t slot_count) const {
  return failed_count() * 1'000'000 > config.max_failure_ratio_millionths * slot_count;
}

}  // namespace es::orchestrator
