#pragma once
// StartCounter: counts the runs of this daemon in a row that were short, and ended without a
// shutdown. No other node sees that if the site has one manager, or loses its power as a whole.

#include "core/alerting/problem_tracker.h"
#include "core/base/text.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "services/daemon/resources.h"

namespace es::daemon {

class StartCounter {
 public:
  explicit StartCounter(const Resources& node)
      : path_(node.settings.data_dir + "/unclean-starts"),
        count_(leading_number<uint64_t>(os::read_small_file(path_).value_or(""))),
        timer_(node.loop, [this] { save(1); }),
        writer_(node.post, 1) {
    save(count_ + 1);
    if (count_ > 0) timer_.after(alerting::kRecurrenceWindow);
  }
  ~StartCounter() {
    writer_.wait_until_idle();
    static_cast<void>(os::remove_file(path_));
  }

  bool has_started_uncleanly() const { return count_ > 0; }
  // Returns true once for each such series, from its third run on.
  bool take_series() {
    constexpr uint64_t kMinCount = 3, kTaken = 1'000'000;
    if (count_ < kMinCount || count_ >= kTaken) return false;
    save(count_ = kTaken);
    return true;
  }

 private:
  void save(uint64_t count) {
    writer_.start(
        [this, count](const loop::Job&) {
          return os::write_file_atomically(path_, std::to_string(count), 0600);
        },
        [](const Status&) {});
  }

  const std::string path_;
  uint64_t count_;
  loop::Timer timer_;
  loop::Jobs writer_;
};

}  // namespace es::daemon
