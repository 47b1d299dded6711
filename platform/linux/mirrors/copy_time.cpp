#include "platform/linux/mirrors/copy_time.h"

#include <sys/timex.h>

#include <atomic>
#include <ctime>

#include "platform/linux/os/file.h"
#include "platform/linux/os/wall_clock.h"

namespace es::mirrors {

namespace {

std::atomic<bool> is_clock_distrusted = false;  // a process has one clock

}  // namespace

void distrust_clock(bool is_distrusted) { is_clock_distrusted = is_distrusted; }

bool is_clock_synchronized() {
  if (is_clock_distrusted) return false;
  timex clock{};
  const int state = adjtimex(&clock);
  return state >= 0 && state != TIME_ERROR;
}

CopyTime CopyTime::ago(Duration age) {
  timespec uptime{};
  clock_gettime(CLOCK_BOOTTIME, &uptime);
  return {os::read_small_file("/proc/sys/kernel/random/boot_id").value_or(""),
          seconds(uptime.tv_sec) + nanoseconds(uptime.tv_nsec) - age,
          is_clock_synchronized() ? os::wall_now() + Duration{-age.ns} : WallTime()};
}

std::optional<Duration> CopyTime::age() const {
  const CopyTime now = ago({});
  if (!boot_id.empty() && boot_id == now.boot_id && now.since_boot >= since_boot)
    return now.since_boot - since_boot;
  if (wall.ns > 0 && now.wall >= wall) return now.wall - wall;
  return std::nullopt;
}

}  // namespace es::mirrors
