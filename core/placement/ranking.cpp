#include "core/placement/ranking.h"

#include <algorithm>
#include <string>
#include <tuple>

#include "core/base/assert.h"
#include "core/state/constraint.h"
#include "core/state/reservations.h"

namespace es::placement {

namespace {

// Finds the least loaded label value at one level, and keeps only its nodes in `among` and
// `passing`.
void keep_least_loaded(const std::string& descriptor, ServiceId service,
                       const std::vector<Candidate>& all, std::vector<size_t>& among,
                       std::vector<size_t>& passing) {
  std::map<std::string, int64_t> load;  // by label value; a missing label is the value ""
  const auto value_of = [&](size_t i) { return state::label_of(*all[i].node, descriptor); };
  for (const size_t i : among) load[value_of(i)] += all[i].count_of(service);
  const auto lightest = std::min_element(passing.begin(), passing.end(), [&](size_t a, size_t b) {
    const std::string value_a = value_of(a);
    const std::string value_b = value_of(b);
    return std::tie(load[value_a], value_a) < std::tie(load[value_b], value_b);
  });
  const std::string chosen = value_of(*lightest);
  const auto elsewhere = [&](size_t i) { return value_of(i) != chosen; };
  std::erase_if(among, elsewhere);
  std::erase_if(passing, elsewhere);
}

// Only a measured size outranks the spreading of replicas. A guess must not gather them.
bool would_overfill(const Task& task, const Candidate& node) {
  return node.cluster && task.spec->resources.reservations.memory_bytes <= 0 &&
         find_peak(node.cluster->peaks, task.service_id) != nullptr &&
         memory_load(task, node).share_millionths > 1'000'000;
}

}  // namespace

MemoryLoad memory_load(const Task& task, const Candidate& node) {
  return {
      node.node->description.resources.memory_bytes < task.spec->resources.limits.memory_bytes,
      state::memory_share(*node.node, node.expected_memory_bytes() +
                                          state::expected_memory_bytes(task, node.cluster.get()))};
}

std::vector<int64_t> spread_load(const Task& task, const std::vector<Candidate>& all,
                                 size_t index) {
  const std::vector<PlacementPreference>& preferences = task.spec->placement.preferences;
  std::vector<int64_t> load(preferences.size());
  for (const Candidate& other : all) {
    for (size_t level = 0; level < preferences.size(); ++level) {
      const std::string& descriptor = preferences[level].spread.descriptor;
      if (state::label_of(*other.node, descriptor) != state::label_of(*all[index].node, descriptor))
        break;
      load[level] += other.count_of(task.service_id);
    }
  }
  load.insert(load.end(), {would_overfill(task, all[index]), all[index].count_of(task.service_id)});
  return load;
}

size_t best_candidate(const Task& task, const std::vector<Candidate>& all,
                      const std::vector<size_t>& passing,
                      const std::function<size_t(NodeId)>& failures) {
  ES_ASSERT(!passing.empty());
  std::vector<size_t> among(all.size());
  for (size_t i = 0; i < all.size(); ++i) among[i] = i;
  const auto failures_on = [&](size_t i) { return failures(all[i].node->id); };
  std::vector<size_t> branch = passing;
  if (std::ranges::any_of(branch,
                          [&](size_t i) { return !all[i].is_impaired() && failures_on(i) == 0; }))
    std::erase_if(branch, [&](size_t i) { return all[i].is_impaired(); });
  for (const PlacementPreference& preference : task.spec->placement.preferences) {
    keep_least_loaded(preference.spread.descriptor, task.service_id, all, among, branch);
  }
  const auto rank = [&](size_t i) {
    return std::tuple{failures_on(i), would_overfill(task, all[i]),
                      all[i].count_of(task.service_id), memory_load(task, all[i]),
                      all[i].task_count()};
  };
  return std::ranges::min(branch, {}, rank);
}

}  // namespace es::placement
