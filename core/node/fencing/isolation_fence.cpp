#include "core/node/fencing/isolation_fence.h"

namespace es::node {

// With fewer than three managers, this node may be all that is left, and no quorum replaces its task.
void IsolationFence::advance(Instant now) {
  constexpr const char* kReason =
      "this node hears no other one, and they may start a second writer";
  const bool has_quorum_elsewhere = membership_.record().managers.size() >= 3;
  const Instant stop_at = heard_at_ + kIsolationStopTimeout;
  const Instant kill_at = heard_at_ + kIsolationKillTimeout;
  agent_.volumes().set_isolated(has_quorum_elsewhere && (!has_heard_ || now >= stop_at));
  deadline_ = kNever;
  if (!has_quorum_elsewhere || has_killed_) return;
  for (const auto& [id, local] : agent_.tasks()) {
    if (!agent::owns_process(local.container) || !agent_.volumes().is_only_shared_writer(local))
      continue;
    if (now >= stop_at) agent_.stop_for_restart(id, kReason);
    if (now >= kill_at)
      agent_.evict(id, kReason);
    else
      deadline_ = now >= stop_at ? kill_at : stop_at;
  }
  has_killed_ = now >= kill_at;
}

}  // namespace es::node
