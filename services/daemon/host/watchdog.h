#pragma once
// Watchdog: tells systemd that the daemon is alive, as long as its loop runs and Raft makes the
// progress that needs no other node. A restart fixes nothing else. So a manager without a quorum,
// or with a disk that fails, counts as alive: it waits, and recovers by itself.

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/log.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/api/backends.h"

namespace es::daemon {

class CurrentMember;

struct RaftProgress {
  Instant next_tick = kNever;
  uint64_t committed = 0;
  uint64_t applied = 0;
};

// True if Raft has had work since the previous check, at `then`, and has not done any of it.
bool is_stuck(const RaftProgress& before, Instant then, const RaftProgress& now);

class Watchdog {
 public:
  // Reports that the daemon is ready. The references outlive this object.
  Watchdog(loop::Loop& loop, const CurrentMember& member, const api::MembershipBackend& membership,
           Logger log);

 private:
  void check();
  RaftProgress progress() const;
  std::string status_line() const;

  loop::Loop& loop_;
  const CurrentMember& member_;
  const api::MembershipBackend& membership_;
  Logger log_;
  const std::optional<Duration> timeout_;
  RaftProgress progress_;
  Instant checked_at_;
  loop::Timer timer_;
};

}  // namespace es::daemon
