#pragma once
// The clock chip from which the kernel takes the time at boot. See rtc(4). Both functions may block
// for a few milliseconds, because a chip is usually on an I2C bus.

#include <optional>

#include "core/base/result.h"
#include "core/base/time.h"

namespace es::os {

// Returns nothing if there is no chip, or if its driver knows that it has lost the time.
std::optional<WallTime> read_real_time_clock();

// Writes UTC, to the nearest second. Errors: kNotFound if there is no chip, kIo.
Status write_real_time_clock(WallTime time);

}  // namespace es::os
