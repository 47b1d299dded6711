#pragma once
// TimeSync: keeps this board's chronyd in the role that the cluster gives it
// (docs/internals/design/operation.md#time). Without a chronyd, it only looks whether one has
// started.

#include <string>

#include "core/base/log.h"
#include "core/wire/readings.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/time/chrony.h"
#include "services/shared/config/settings.h"

namespace es::daemon {

class CurrentMember;

class TimeSync {
 public:
  // The references outlive this object.
  TimeSync(loop::Loop& loop, loop::Post post, const config::Settings& settings,
           const CurrentMember& member, Logger log);

  // Uses what chronyd has said within the last minute, and does not block.
  void add_readings(wire::NodeReadings& readings) const;

  // Sets the system clock and the clock chip soon. Does nothing on a board that has no chronyd, or
  // that follows a server or GPS; the readings show this, and the result.
  void set_clock(const wire::SetClock& request);

 private:
  TimePeers find_peers();
  void check();
  void applied(Result<Chrony::Report> report);

  loop::Loop& loop_;
  const CurrentMember& member_;
  Logger log_;
  const Chrony chrony_;
  bool has_clock_chip_;
  NodeId leader_;         // the last known
  std::string instance_;  // see Chrony::instance()
  TimeRole role_;
  wire::TimeSource source_ = wire::TimeSource::kNone;
  std::string chrony_error_;
  std::string set_error_;
  bool is_being_set_ = false;
  Instant changed_at_;  // of the role, the source, or the clock
  Instant asked_at_;
  loop::Timer timer_;
  loop::Jobs jobs_;  // destroyed first: its jobs use `chrony_`
};

}  // namespace es::daemon
