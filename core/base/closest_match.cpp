#include "core/base/closest_match.h"

#include <algorithm>

namespace es {

namespace {

// Bounds the quadratic cost of edit_distance(). Must exceed the longest command, flag and key.
constexpr size_t kMaxComparedBytes = 64;

// Counts insertions, deletions, replacements, and swaps of neighbours (optimal string alignment).
size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::vector<size_t>> cost(a.size() + 1, std::vector<size_t>(b.size() + 1));
  for (size_t i = 0; i <= a.size(); ++i) cost[i][0] = i;
  for (size_t j = 0; j <= b.size(); ++j) cost[0][j] = j;
  for (size_t i = 1; i <= a.size(); ++i) {
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t replaced = cost[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      cost[i][j] = std::min({replaced, cost[i - 1][j] + 1, cost[i][j - 1] + 1});
      const bool are_swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (are_swapped) cost[i][j] = std::min(cost[i][j], cost[i - 2][j - 2] + 1);
    }
  }
  return cost[a.size()][b.size()];
}

}  // namespace

std::optional<std::string> closest_match(std::string_view given,
                                         const std::vector<std::string>& candidates) {
  if (given.size() > kMaxComparedBytes) return std::nullopt;
  std::optional<std::string> best;
  size_t best_distance = std::max<size_t>(given.size() / 3, 1) + 1;
  for (const std::string& candidate : candidates) {
    // A prefix of a candidate counts as close, no matter how much is missing: "--replica",
    // "--constr".
    const bool is_prefix = given.size() >= 3 && candidate.starts_with(given);
    const size_t distance = is_prefix ? std::min<size_t>(1, candidate.size() - given.size())
                                      : edit_distance(given, candidate);
    if (distance >= best_distance) continue;
    best = candidate;
    best_distance = distance;
  }
  return best;
}

bool is_within_one_edit(std::string_view one, std::string_view other) {
  return std::max(one.size(), other.size()) <= kMaxComparedBytes && edit_distance(one, other) <= 1;
}

}  // namespace es
