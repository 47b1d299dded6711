#include "core/agent/status_reporter.h"

namespace es::agent {

void StatusReporter::session_opened(std::map<TaskId, LocalTask>& tasks) {
  sequence_ = 0;
  for (auto& [id, local] : tasks) {
    local.reported = local.is_restored;
    local.report_sequence = 0;
  }
}

std::optional<wire::StatusReport> StatusReporter::take(Instant now,
                                                       std::map<TaskId, LocalTask>& tasks,
                                                       const IsUnsaved& is_unsaved,
                                                       bool is_forced) {
  const auto unreported = [&](const LocalTask& local) {
    if (local.reported || local.report_sequence != 0) return false;
    return !is_terminal(local.status.state) ||
           (local.devices.fingerprint == 0 && !is_unsaved(local.task.id));
  };
  const auto urgent = [](const LocalTask& local) {
    return local.status.state >= TaskState::kRunning ||
           local.status.state == local.task.desired_state;
  };
  bool any = false;
  bool due = is_forced;
  for (auto one = tasks.begin(); one != tasks.end() && !due; ++one) {
    if (!unreported(one->second)) continue;
    any = true;
    due = now >= due_ || urgent(one->second);
  }
  if (!due) {
    if (!any)
      due_ = kNever;
    else if (due_ == kNever)
      due_ = now + kReportDelay;
    return std::nullopt;
  }
  due_ = kNever;
  wire::StatusReport report;
  report.sequence = ++sequence_;
  for (auto& [id, local] : tasks) {
    if (report.observations.size() == kMaxObservations) break;
    if (!unreported(local)) continue;
    local.report_sequence = report.sequence;
    report.observations.push_back({id, local.status});
  }
  return report;
}

void StatusReporter::acknowledged(uint64_t sequence, std::map<TaskId, LocalTask>& tasks) {
  for (auto& [id, local] : tasks) {
    if (local.report_sequence == 0 || local.report_sequence > sequence) continue;
    local.report_sequence = 0;
    local.reported = true;
  }
}

}  // namespace es::agent
