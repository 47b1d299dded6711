#pragma once
// GrowthHistory: tells a task whose memory keeps growing from one that has settled, on any scale
// from seconds to months (docs/internals/design/tasks.md#memory).

#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/time.h"

namespace es::agent {

// A span of time in each part of which the task has grown.
struct Growth {
  // What it would have gained at the rate of the slowest part. A single step thus counts only
  // while it happens.
  int64_t steady_bytes = 0;
  int64_t bytes = 0;   // what it has gained since the span began
  Duration age = {};   // of the span's beginning
  Duration rest = {};  // about how long ago the span has ended; 0 if it lasts
};

class GrowthHistory {
 public:
  // Pre: `now` is not before that of the last call.
  void add(Instant now, int64_t used_bytes);
  // Records that the use is still the same.
  void hold(Instant now);
  // Leaves the time since the last sample out, because the task could not grow in it.
  void skip_until(Instant now);

  // Returns the largest growth that has lasted until the last sample, or else the one that has
  // ended last, within about half a minute before it. Returns nothing for a task that has settled.
  std::optional<Growth> growth() const;

 private:
  struct Point {
    Instant at;
    int64_t peak_bytes = 0;
  };

  int64_t peak_at(Instant at) const;
  Growth growth_until(Instant end) const;
  void thin_out();

  // The peaks only rise, so that a heap which swings below its peak counts as settled.
  std::vector<Point> points_;
};

}  // namespace es::agent
