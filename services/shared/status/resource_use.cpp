#include "services/shared/status/resource_use.h"

#include <algorithm>

namespace es::status {

namespace {

std::optional<Use> use_of(std::optional<int64_t> available, std::optional<int64_t> total) {
  if (!available || !total || *total <= 0) return std::nullopt;
  return Use{*total - std::clamp<int64_t>(*available, 0, *total), *total};
}

}  // namespace

std::optional<Use> memory_use(const schema::NodeOverview& node) {
  if (!node.readings) return std::nullopt;
  return use_of(node.readings->memory_available_bytes, node.readings->memory_total_bytes);
}

std::optional<Use> disk_use(const schema::NodeOverview& node) {
  if (!node.readings) return std::nullopt;
  return use_of(node.readings->disk_available_bytes, node.readings->disk_total_bytes);
}

std::optional<int64_t> temperature_millicelsius(const schema::NodeOverview& node) {
  return node.readings ? node.readings->board.temperature_millicelsius : std::nullopt;
}

std::optional<double> cpu_use(const schema::NodeOverview& before, const schema::NodeOverview& now) {
  if (!before.readings || !now.readings) return std::nullopt;
  const wire::NodeReadings& first = *before.readings;
  const wire::NodeReadings& last = *now.readings;
  const int64_t total_ns = last.cpu_total_ns.value_or(0) - first.cpu_total_ns.value_or(0);
  if (!first.cpu_busy_ns || !last.cpu_busy_ns || total_ns <= 0) return std::nullopt;
  const int64_t busy_ns = *last.cpu_busy_ns - *first.cpu_busy_ns;
  return std::clamp(static_cast<double>(busy_ns) / static_cast<double>(total_ns), 0.0, 1.0);
}

}  // namespace es::status
