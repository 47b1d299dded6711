#pragma once
// LoopClock: implements a driver's clock with the event loop's time and a timer.

#include <functional>
#include <utility>

#include "core/ports/clock.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/os/wall_clock.h"

namespace es::daemon {

class LoopClock final : public ports::Clock {
 public:
  LoopClock(loop::Loop& loop, std::function<void()> alarm)
      : loop_(loop), timer_(loop, std::move(alarm)) {}

  Instant now() const override { return loop_.now(); }
  WallTime wall() const override { return os::wall_now(); }
  void wake_at(Instant at) override { timer_.at(at); }

 private:
  loop::Loop& loop_;
  loop::Timer timer_;
};

}  // namespace es::daemon
