#include "core/node/fencing/isolation_fence.h"

#include <algorithm>

namespace es::node {

// With fewer than three managers, this node may be all that is left, and no quorum replaces its task.
bool IsolationFence::has_quorum_elsewhere() const {
  return membership_.record().managers.size() >= 3;
}

// Without a word from a leader, this node must assume that another one could run the task.
bool IsolationFence::may_be_replaced(const Task& task) const {
  const auto& assignments = agent_.volumes().assignments();
  if (!assignments) return has_quorum_elsewhere() || membership_.record().role == NodeRole::kWorker;
  return !std::ranges::contains(assignments->irreplaceable, task.service_id);
}

void IsolationFence::stop_if_isolated(Instant now, TaskId task) {
  constexpr const char* kReason =
      "this node hears no other one, and they may start a second writer";
  if (!has_quorum_elsewhere() || has_killed_) return;
  const Instant stop_at = heard_at_ + kIsolationStopTimeout;
  const Instant kill_at = heard_at_ + kIsolationKillTimeout;
  if (now >= stop_at) agent_.stop_for_restart(task, kReason);
  if (now >= kill_at)
    agent_.evict(task, kReason);
  else
    deadline_ = earlier(deadline_, now >= stop_at ? kill_at : stop_at);
}

ports::VolumeDeadlines IsolationFence::advance(Instant now) {
  const bool is_isolated =
      has_quorum_elsewhere() && (!has_heard_ || now >= heard_at_ + kIsolationStopTimeout);
  const bool was_isolated = agent_.volumes().is_isolated();
  agent_.volumes().set_isolated(is_isolated);
  // A daemon that starts again and again must not renew the deadline of a board that is cut off.
  if (now >= renewal_due_ || was_isolated != is_isolated) {
    renewal_due_ = now + kIsolationRenewalInterval;
    if (!has_quorum_elsewhere())
      expires_at_ = now + kIsolationKillTimeout;
    else if (has_heard_)
      expires_at_ = heard_at_ + kIsolationKillTimeout;
  }
  deadline_ = kNever;
  ports::VolumeDeadlines deadlines;
  std::vector<TaskId> unfenced;
  for (const auto& [id, local] : agent_.tasks()) {
    const bool has_process = agent::owns_process(local.container);
    if ((is_terminal(local.status.state) && !has_process) ||
        !agent_.volumes().is_only_shared_writer(local))
      continue;
    if (has_process) stop_if_isolated(now, id);
    if (may_be_replaced(local.task))
      deadlines[ports::shared_storage_name(id)] = expires_at_;
    else
      unfenced.push_back(id);
  }
  has_killed_ = has_quorum_elsewhere() && now >= heard_at_ + kIsolationKillTimeout;
  if (!deadlines.empty()) deadline_ = earlier(deadline_, renewal_due_);
  agent_.volumes().set_unfenced_writers(std::move(unfenced));
  return deadlines;
}

}  // namespace es::node
