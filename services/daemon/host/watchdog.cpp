#include "services/daemon/host/watchdog.h"

#include <utility>

#include "core/base/printable.h"
#include "platform/linux/os/systemd.h"
#include "services/daemon/member/current_member.h"
#include "services/daemon/upgrade/trial.h"

namespace es::daemon {

namespace {

// Checks per WatchdogSec. At least 3, so that one check may be late or fail without a restart.
constexpr int kChecksPerTimeout = 3;

}  // namespace

bool is_stuck(const RaftProgress& before, Instant then, const RaftProgress& now) {
  const bool misses_tick = before.next_tick <= then && now.next_tick == before.next_tick;
  const bool applies_nothing = before.applied < before.committed && now.applied == before.applied;
  return misses_tick || applies_nothing;
}

Watchdog::Watchdog(loop::Loop& loop, const CurrentMember& member,
                   const api::MembershipBackend& membership, Logger log)
    : loop_(loop),
      member_(member),
      membership_(membership),
      log_(std::move(log)),
      timeout_(os::watchdog_timeout()),
      timer_(loop, [this] { check(); }) {
  os::notify_systemd("READY=1");
  if (timeout_) check();
}

void Watchdog::check() {
  const RaftProgress before = std::exchange(progress_, progress());
  const Instant then = std::exchange(checked_at_, loop_.now());
  if (is_stuck(before, then, progress_))
    log_.error("Raft is stuck; systemd will restart the daemon");
  else
    os::notify_systemd("WATCHDOG=1\nSTATUS=" + one_line(status_line()) + "\n" +
                       std::string(member_.has_leader() ? kHasLeaderLine : ""));
  timer_.after(*timeout_ / kChecksPerTimeout);
}

// A node without Raft, or with one that is stopped on purpose, has no work.
RaftProgress Watchdog::progress() const {
  const Member* const member = member_.get();
  if (member == nullptr) return {};
  const node::LocalNode& node = member->node();
  const node::Replica* const replica = node.replica();
  if (replica == nullptr || node.service_error() || node.fence_reason() || node.has_left())
    return {};
  return {replica->next_deadline(), replica->raft().commit_index(), replica->applied_index()};
}

std::string Watchdog::status_line() const {
  const api::LocalStatus status = membership_.status();
  if (!status.error.empty()) return status.error;
  if (status.state == api::SwarmState::kLocked) return "locked; run `edgeswarm unlock`";
  if (status.state != api::SwarmState::kActive) return "not in a cluster";
  return status.leader == status.node ? "leader" : status.is_manager ? "manager" : "worker";
}

}  // namespace es::daemon
