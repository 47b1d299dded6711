#include "services/shared/status/clocks.h"

#include <algorithm>
#include <cstdlib>

#include "core/model/volume_mirror.h"

namespace es::status {

namespace {

bool is_manager_with_clock(const schema::NodeOverview& node) {
  return node.role >= schema::Role::kManager && clock_of(node);
}

}  // namespace

std::optional<ClockRange> clock_of(const schema::NodeOverview& node) {
  if (!node.readings || node.readings->time == WallTime()) return std::nullopt;
  const WallTime time = node.readings->time;
  return ClockRange{time + Duration{-node.readings->clock.delay_ns}, time};
}

Duration least_offset(const ClockRange& clock, const ClockRange& reference) {
  if (clock.earliest > reference.latest) return clock.earliest - reference.latest;
  return std::min(clock.latest - reference.earliest, Duration());
}

std::string offset_text(Duration offset) {
  return age_text(Duration{std::abs(offset.ns)}) + (offset.ns > 0 ? " ahead of" : " behind");
}

const schema::NodeOverview* reference_clock(const schema::Overview& overview) {
  const schema::NodeOverview* best = nullptr;
  int best_score = 0;
  for (const schema::NodeOverview& node : overview.nodes) {
    if (!is_manager_with_clock(node)) continue;
    int score = node.role == schema::Role::kLeader ? 1 : 0;
    for (const schema::NodeOverview& other : overview.nodes) {
      if (is_manager_with_clock(other) &&
          !is_skewed(least_offset(*clock_of(other), *clock_of(node))))
        score += 2;
    }
    if (score <= best_score) continue;
    best = &node;
    best_score = score;
  }
  return best;
}

bool has_time_source(const schema::Overview& overview) {
  return std::ranges::any_of(overview.nodes, [](const schema::NodeOverview& node) {
    return is_manager_with_clock(node) && node.readings->time_source >= wire::TimeSource::kRtc;
  });
}

}  // namespace es::status
