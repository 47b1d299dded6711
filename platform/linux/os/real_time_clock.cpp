#include "platform/linux/os/real_time_clock.h"

#include <fcntl.h>
#include <linux/rtc.h>
#include <sys/ioctl.h>

#include <ctime>

#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::os {

// Only one process at a time can open the device, but any can read this file.
std::optional<WallTime> read_real_time_clock() {
  const std::string text = read_small_file("/sys/class/rtc/rtc0/since_epoch").value_or("");
  const auto since_epoch_s = whole_number<uint32_t>(cut_at(text, '\n').first);
  if (!since_epoch_s) return std::nullopt;
  return WallTime() + seconds(*since_epoch_s);
}

Status write_real_time_clock(WallTime time) {
  ES_TRY(const FileHandle device, open_file("/dev/rtc0", O_RDONLY));
  const auto since_epoch_s = static_cast<time_t>((time + milliseconds(500)).ns / seconds(1).ns);
  tm utc{};
  gmtime_r(&since_epoch_s, &utc);
  const rtc_time value{utc.tm_sec,  utc.tm_min,  utc.tm_hour,
                       utc.tm_mday, utc.tm_mon,  utc.tm_year,
                       utc.tm_wday, utc.tm_yday, 0};
  if (ioctl(device.get(), RTC_SET_TIME, &value) != 0) return os_error("cannot set /dev/rtc0");
  return {};
}

}  // namespace es::os
