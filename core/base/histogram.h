#pragma once
// Histogram: counts durations in fixed buckets.

#include <algorithm>
#include <array>
#include <cstdint>

#include "core/base/time.h"

namespace es {

struct Histogram {
  // The inclusive upper bounds of the buckets: from a flush of an SSD to one of a card that stalls.
  static constexpr std::array kBounds{milliseconds(1),   microseconds(2'500), milliseconds(5),
                                      milliseconds(10),  milliseconds(25),    milliseconds(50),
                                      milliseconds(100), milliseconds(250),   milliseconds(500),
                                      seconds(1),        milliseconds(2'500), seconds(5),
                                      seconds(10)};

  // Not cumulative. The last one counts what exceeds all bounds.
  std::array<uint64_t, kBounds.size() + 1> counts{};
  Duration sum;

  void observe(Duration duration) {
    const auto bound = std::lower_bound(kBounds.begin(), kBounds.end(), duration);
    ++counts[static_cast<size_t>(bound - kBounds.begin())];
    sum = sum + duration;
  }
};

}  // namespace es
