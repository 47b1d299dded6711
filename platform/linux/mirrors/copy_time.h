#pragma once
// CopyTime: when a copy was made, for telling its age on a board whose clock may be wrong.

#include <optional>
#include <string>

#include "core/base/fields.h"
#include "core/base/time.h"

namespace es::mirrors {

// Whether a time daemon has told the kernel so. See adjtimex(2).
bool is_clock_synchronized();
// While this is set, the clock does not count as synchronized. The kernel cannot tell a time server
// from a manager that has only its saved time. Any thread may call both functions.
void distrust_clock(bool is_distrusted);

struct CopyTime {
  std::string boot_id;  // empty: the time is unknown
  Duration since_boot;
  WallTime wall;  // 0 unless the clock was synchronized

  static CopyTime ago(Duration age);
  // Not set after a reboot, unless the clock was and is synchronized.
  std::optional<Duration> age() const;

  static constexpr auto kFields =
      field_list(field(1, "BootID", &CopyTime::boot_id),
                 field(2, "SinceBoot", &CopyTime::since_boot), field(3, "Wall", &CopyTime::wall));
};

}  // namespace es::mirrors
