#pragma once
// The wall clock (CLOCK_REALTIME). It can jump, so use it only for timestamps and certificates.

#include "core/base/time.h"

namespace es::os {

WallTime wall_now();

}  // namespace es::os
