#include "core/agent/growth.h"

#include <algorithm>
#include <limits>

namespace es::agent {

namespace {

constexpr size_t kMaxGrowthPoints = 48;
constexpr int64_t kPeakStepBytes = 256 << 10;
// This is more than a healthy heap varies.
constexpr int64_t kMinGrowthBytes = 4 << 20;
constexpr int64_t kMaxGrowthParts = 8;
// A program that allocates in bursts still grows in each part of this length.
constexpr Duration kMinGrowthPart = seconds(2);
// A span has ended if the task has rested for this fraction of it.
constexpr int64_t kRestDivisor = 32;
// A leak may pause, or be throttled, just before the memory runs out.
constexpr Duration kRests[] = {{}, seconds(2), seconds(4), seconds(8), seconds(16), seconds(32)};

}  // namespace

void GrowthHistory::add(Instant now, int64_t used_bytes) {
  // A peak that is long gone would hide a leak below it.
  if (!points_.empty() && used_bytes < points_.back().peak_bytes / 3 * 2) points_.clear();
  if (!points_.empty() && used_bytes < points_.back().peak_bytes + kPeakStepBytes) return hold(now);
  points_.push_back({now, used_bytes});
  thin_out();
}

void GrowthHistory::hold(Instant now) {
  if (points_.empty()) return;
  const int64_t peak_bytes = points_.back().peak_bytes;
  if (points_.size() > 1 && points_.end()[-2].peak_bytes == peak_bytes) points_.pop_back();
  points_.push_back({now, peak_bytes});
  thin_out();
}

void GrowthHistory::skip_until(Instant now) {
  if (points_.empty()) return;
  const Duration skipped = now - points_.back().at;
  for (Point& point : points_) point.at = point.at + skipped;
}

// The distances between the remaining points grow in proportion to their age.
void GrowthHistory::thin_out() {
  if (points_.size() <= kMaxGrowthPoints) return;
  const auto relative_gap = [this](size_t i) {
    return static_cast<double>((points_[i + 1].at - points_[i - 1].at).ns) /
           static_cast<double>((points_.back().at - points_[i].at + kMinGrowthPart).ns);
  };
  size_t closest = 1;
  for (size_t i = 2; i + 1 < points_.size(); ++i) {
    if (relative_gap(i) < relative_gap(closest)) closest = i;
  }
  points_.erase(points_.begin() + static_cast<ptrdiff_t>(closest));
}

int64_t GrowthHistory::peak_at(Instant at) const {
  const auto after = std::ranges::upper_bound(points_, at, {}, &Point::at);
  if (after == points_.begin()) return after->peak_bytes;
  const Point& before = after[-1];
  if (after == points_.end()) return before.peak_bytes;
  const double part =
      static_cast<double>((at - before.at).ns) / static_cast<double>((after->at - before.at).ns);
  return before.peak_bytes +
         static_cast<int64_t>(part * static_cast<double>(after->peak_bytes - before.peak_bytes));
}

Growth GrowthHistory::growth_until(Instant end) const {
  const Point& last = points_.back();
  Growth largest;
  for (const Point& first : points_) {
    if (first.at >= end) break;
    const Duration span = end - first.at;
    if (peak_at(end - std::max(span / kRestDivisor, kMinGrowthPart)) == peak_at(end)) continue;
    const int64_t parts = std::clamp<int64_t>(span.ns / kMinGrowthPart.ns, 1, kMaxGrowthParts);
    int64_t least_bytes = std::numeric_limits<int64_t>::max();
    for (int64_t i = 0; i < parts; ++i) {
      least_bytes = std::min(
          least_bytes, peak_at(end - span / parts * i) - peak_at(end - span / parts * (i + 1)));
    }
    if (least_bytes * parts >= largest.steady_bytes)
      largest = {least_bytes * parts, last.peak_bytes - first.peak_bytes, last.at - first.at,
                 last.at - end};
  }
  return largest;
}

std::optional<Growth> GrowthHistory::growth() const {
  if (points_.empty()) return std::nullopt;
  for (const Duration rest : kRests) {
    const Growth found = growth_until(points_.back().at - rest);
    if (found.steady_bytes >= kMinGrowthBytes) return found;
  }
  return std::nullopt;
}

}  // namespace es::agent
