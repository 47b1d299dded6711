#include "platform/linux/loop/timer.h"

#include <algorithm>

namespace es::loop {

Timer::Timer(Loop& loop, std::function<void()> fire)
    : loop_(loop), fire_(std::move(fire)), handle_(loop.native(), this, uv_timer_init) {}

void Timer::at(Instant deadline) {
  deadline_ = deadline;
  if (deadline == kNever) {
    uv_timer_stop(handle_.get());
    return;
  }
  uv_update_time(loop_.native());  // libuv counts from the start of the loop iteration
  const int64_t wait_ns = std::max<int64_t>(deadline_.ns - loop_.now().ns, 0);
  const auto wait_ms = static_cast<uint64_t>((wait_ns + 999'999) / 1'000'000);
  uv_timer_start(
      handle_.get(), [](uv_timer_t* timer) noexcept { call_owner(timer, &Timer::on_fire); },
      wait_ms, 0);
}

void Timer::on_fire() {
  if (loop_.now() < deadline_) return at(deadline_);
  deadline_ = kNever;
  const auto fire = fire_;  // the call may destroy this timer
  fire();
}

}  // namespace es::loop
