// Agent: reports the states of its tasks to the leader.

#include "core/agent/agent.h"

namespace es::agent {

std::optional<wire::StatusReport> Agent::take_report(Instant now, const IsUnsaved& is_unsaved) {
  if (session_ == 0) return std::nullopt;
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
  bool due = volumes_.has_unreported() || images_.has_unreported() || devices_.has_unreported();
  for (auto one = tasks_.begin(); one != tasks_.end() && !due; ++one) {
    if (!unreported(one->second)) continue;
    any = true;
    due = now >= reports_.due || urgent(one->second);
  }
  if (!due) {
    if (!any)
      reports_.due = kNever;
    else if (reports_.due == kNever)
      reports_.due = now + kReportDelay;
    return std::nullopt;
  }
  reports_.due = kNever;
  wire::StatusReport report;
  report.session = session_;
  report.sequence = ++reports_.sequence;
  for (auto& [id, local] : tasks_) {
    if (report.observations.size() == kMaxObservations) break;
    if (!unreported(local)) continue;
    local.report_sequence = report.sequence;
    report.observations.push_back({id, local.status});
    // The leader keeps the record of a missing volume while a task may still create it.
    if (is_terminal(local.status.state) && !local.volumes.empty()) volumes_.mark_unreported();
  }
  report.inventory = volumes_.take_inventory(now);
  report.images = images_.take_inventory(report.sequence);
  report.devices = devices_.take_inventory();
  return report;
}

void Agent::acknowledged(const wire::StatusAck& ack) {
  if (ack.session != session_) return;
  images_.acknowledged(ack.sequence);
  for (auto& [id, local] : tasks_) {
    if (local.report_sequence == 0 || local.report_sequence > ack.sequence) continue;
    local.report_sequence = 0;
    local.reported = true;
  }
}

}  // namespace es::agent
