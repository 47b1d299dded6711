#include "core/orchestrator/peaks.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "core/base/hash.h"

namespace es::orchestrator {

namespace {

// A peak falls only when each running task has been watched for long enough, because a task that
// has just started, as after a power cut, has not shown its need yet.
std::optional<ServicePeak> peak_of(const state::Tables& tables, const Service& service,
                                   const TaskPeaks& reported, Duration min_observation) {
  ServicePeak seen{service.id, 0, 0, build_of(*service.spec.task)};
  Duration shortest = kPeakWindow;
  for (const state::Ref<Task>& task : tables.tasks_of_service(service.id)) {
    const auto found = reported.find(task->id);
    if (found == reported.end()) {
      if (task->status.state == TaskState::kRunning) shortest = {};
      continue;
    }
    const Duration observed{found->second.observed_ns};
    shortest = std::min(shortest, observed);
    if (observed < min_observation) continue;
    seen.memory_bytes = std::max(seen.memory_bytes, found->second.needed_bytes);
    seen.cpu_nano = std::max(seen.cpu_nano, found->second.cpu_nano);
  }
  const ServicePeak* const stored = find_peak(tables.cluster()->peaks, service.id);
  if (stored == nullptr) return seen.memory_bytes > 0 ? std::optional(seen) : std::nullopt;
  const Duration needed = stored->build == seen.build ? kPeakWindow : kMinPeakObservation;
  if (seen.memory_bytes > 0 && shortest >= needed) return seen;
  return ServicePeak{service.id, std::max(seen.memory_bytes, stored->memory_bytes),
                     std::max(seen.cpu_nano, stored->cpu_nano), stored->build};
}

bool differs_much(const ServicePeak& stored, const ServicePeak& current) {
  constexpr int64_t kMinChangeBytes = 8 << 20;
  constexpr int64_t kMinChangeNano = 100'000'000;
  return std::abs(current.memory_bytes - stored.memory_bytes) >
             std::max(stored.memory_bytes / 4, kMinChangeBytes) ||
         std::abs(current.cpu_nano - stored.cpu_nano) >
             std::max(stored.cpu_nano / 2, kMinChangeNano);
}

}  // namespace

uint64_t build_of(const TaskSpec& spec) {
  Hash64 hash;
  hash.add(spec.container.image);
  for (const std::string& word : spec.container.command) hash.add(word);
  for (const std::string& word : spec.container.args) hash.add(word);
  return hash.value();
}

TaskPeaks credible_peaks(const state::Tables& tables, const wire::ReadingsByNode& readings) {
  const auto limit = [](int64_t& value, int64_t most) {
    value = std::max<int64_t>(std::min(value, most), 0);
  };
  TaskPeaks all;
  for (const auto& [id, one] : readings) {
    const state::Ref<Node> node = tables.node(id);
    if (!node) continue;
    const Resources& offered = node->description.resources;
    for (wire::TaskPeak peak : one.task_peaks) {
      const state::Ref<Task> task = tables.task(peak.task);
      if (!task || task->node_id != id) continue;
      limit(peak.memory_bytes, offered.memory_bytes);
      limit(peak.needed_bytes, offered.memory_bytes);
      limit(peak.cpu_nano, offered.cpu_nano);
      all[peak.task] = peak;
    }
  }
  return all;
}

std::vector<ServicePeak> current_peaks(const state::Tables& tables, const TaskPeaks& reported,
                                       Duration min_observation) {
  std::vector<ServicePeak> peaks;
  for (const auto& [id, service] : tables.rows<Service>()) {
    if (is_one_off(*service->spec.task) || peaks.size() == kMaxServicePeaks) continue;
    if (const auto peak = peak_of(tables, *service, reported, min_observation))
      peaks.push_back(*peak);
  }
  return peaks;
}

bool may_record_peaks(const Cluster& cluster, WallTime now) {
  const Duration age = now - cluster.peaks_recorded_at;
  // A clock that was set back must not hold the next record up until it has caught up.
  return cluster.feature_level >= RecordPeaks::kSince && std::abs(age.ns) >= kPeakWriteInterval.ns;
}

std::optional<RecordPeaks> peaks_to_record(const state::Tables& tables, const TaskPeaks& reported) {
  RecordPeaks command{current_peaks(tables, reported, kMinPeakObservation)};
  const bool has_news = std::ranges::any_of(command.peaks, [&](const ServicePeak& current) {
    const ServicePeak* const stored = find_peak(tables.cluster()->peaks, current.service);
    return stored == nullptr || differs_much(*stored, current);
  });
  return has_news ? std::optional(std::move(command)) : std::nullopt;
}

Result<CommandResult> record_peaks(const RecordPeaks& command, state::Draft& draft,
                                   const CommandContext& context) {
  const state::Ref<Cluster> before = draft.cluster();
  if (!before || !may_record_peaks(*before, context.wall))
    return precondition("the peaks of the services are stored at most once an hour");
  if (command.peaks.size() > kMaxServicePeaks ||
      !std::ranges::is_sorted(command.peaks, {}, &ServicePeak::service))
    return invalid("the peaks are too many, or not sorted by service");
  Cluster after = *before;
  after.peaks = command.peaks;
  after.peaks_recorded_at = context.wall;
  draft.put(std::move(after));
  return CommandResult();
}

}  // namespace es::orchestrator
