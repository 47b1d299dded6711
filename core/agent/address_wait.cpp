#include "core/agent/address_wait.h"

#include <utility>

#include "core/agent/local_task.h"
#include "core/model/restart_policy.h"

namespace es::agent {

namespace {

// The board of the task's predecessor withdraws its claim within this time. A later claim is that of
// another replica, which keeps the address.
constexpr Duration kClaimWithdrawalTime = milliseconds(500);

bool needs_address(const Task& task) {
  return task.is_followed && is_attached_to(*task.spec, kHostNetwork) && is_desired_to_work(task);
}

}  // namespace

bool waits_for_address(const FloatingView& view, const LocalTask& local) {
  return view.is_configured && view.held_ip == 0 && needs_address(local.task) &&
         !local.address.has_given_up;
}

// A health check may itself need the address.
bool claims_address(const LocalTask& local) {
  if (!needs_address(local.task)) return false;
  return local.address.is_waiting || local.address.is_restarting ||
         (owns_process(local.container) &&
          local.status.container.health != HealthState::kUnhealthy);
}

// Nothing says with which addresses an adopted container has started, and an upgrade restarts no task.
bool has_missed_address(const FloatingView& view, const LocalTask& local) {
  return local.container == ContainerPhase::kRunning && view.held_ip != 0 &&
         view.held_ip != local.address.ip_at_start && needs_address(local.task) &&
         !local.is_adopted && !runs_once(local.task);
}

Instant limit_address_wait(Instant now, const FloatingView& view, LocalTask& local) {
  AddressWait& wait = local.address;
  if (local.container != ContainerPhase::kPrepared) wait.is_waiting = wait.has_given_up = false;
  if (!wait.is_waiting) return wait.since = kNever;
  wait.since = earlier(wait.since, now);
  const bool is_taken = view.claimed_elsewhere_at != kNever &&
                        view.claimed_elsewhere_at > wait.since + kClaimWithdrawalTime;
  if (!is_taken && now < wait.since + kMaxAddressWait) return wait.since + kMaxAddressWait;
  return std::exchange(wait.has_given_up, true) ? kNever : now + milliseconds(1);
}

}  // namespace es::agent
