#include "core/state/reservations.h"

#include <algorithm>

namespace es::state {

bool holds_reservation(const Task& task) {
  return task.status.state >= TaskState::kAssigned && !is_terminal(task.status.state);
}

Resources allocatable(const Node& node) {
  Resources offer = node.description.resources;
  if (!node.description.memory_controller) offer.memory_bytes = 0;
  return offer;
}

bool runs_tasks(const Node& node) { return node.description.resources.cpu_nano > 0; }

int64_t expected_memory_bytes(const TaskSpec& spec) {
  constexpr int64_t kWithoutLimitBytes = 128 << 20;
  // A limit is often far above what a program uses.
  constexpr int64_t kMaxCountedLimitBytes = 512 << 20;
  // The sum of a node's tasks must not overflow in memory_share().
  constexpr int64_t kMaxCountedReservationBytes = int64_t{1} << 40;
  const int64_t reserved = spec.resources.reservations.memory_bytes;
  const int64_t limit = spec.resources.limits.memory_bytes;
  if (reserved > 0) return std::min(reserved, kMaxCountedReservationBytes);
  return limit > 0 ? std::min(limit, kMaxCountedLimitBytes) : kWithoutLimitBytes;
}

int64_t expected_memory_bytes(const Task& task, const Cluster* cluster) {
  const bool uses_peak = cluster != nullptr && task.spec->resources.reservations.memory_bytes <= 0;
  const ServicePeak* const peak = uses_peak ? find_peak(cluster->peaks, task.service_id) : nullptr;
  return peak != nullptr ? peak->memory_bytes : expected_memory_bytes(*task.spec);
}

int64_t memory_share(const Node& node, int64_t bytes) {
  return (bytes >> 10) * 1'000'000 /
         std::max<int64_t>(node.description.resources.memory_bytes >> 10, 1);
}

void add(Resources& sum, const Resources& part) {
  sum.cpu_nano += part.cpu_nano;
  sum.memory_bytes += part.memory_bytes;
  for (const auto& [kind, count] : part.generic) sum.generic[kind] += count;
}

void subtract(Resources& sum, const Resources& part) {
  sum.cpu_nano -= part.cpu_nano;
  sum.memory_bytes -= part.memory_bytes;
  for (const auto& [kind, count] : part.generic) sum.generic[kind] -= count;
}

namespace {

int64_t count_of(const Resources& resources, const std::string& kind) {
  const auto it = resources.generic.find(kind);
  return it == resources.generic.end() ? 0 : it->second;
}

}  // namespace

bool fits(const Resources& offer, const Resources& taken, const Resources& wanted) {
  // A task that reserves none of a resource fits even if none is left: limits and reservations are
  // independent.
  if (wanted.cpu_nano > 0 && wanted.cpu_nano > offer.cpu_nano - taken.cpu_nano) return false;
  const int64_t left_bytes = offer.memory_bytes - taken.memory_bytes;
  if (wanted.memory_bytes > 0 && wanted.memory_bytes > left_bytes) return false;
  for (const auto& [kind, count] : wanted.generic) {
    if (count > 0 && count > count_of(offer, kind) - count_of(taken, kind)) return false;
  }
  return true;
}

}  // namespace es::state
