#pragma once
// Timer: calls a function at or after an instant, never early, with a resolution of 1 ms. If it is
// destroyed, it does not fire.

#include <functional>

#include "core/base/time.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"

namespace es::loop {

class Timer {
 public:
  Timer(Loop& loop, std::function<void()> fire);
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  // Replaces an earlier deadline. kNever cancels.
  void at(Instant deadline);
  void after(Duration delay) { at(loop_.now() + delay); }
  void cancel() { at(kNever); }
  bool armed() const { return deadline_ != kNever; }

 private:
  void on_fire();

  Loop& loop_;
  std::function<void()> fire_;
  Instant deadline_ = kNever;
  Handle<uv_timer_t> handle_;
};

}  // namespace es::loop
