#include "services/daemon/api/documents/usage_document.h"

#include <utility>

#include "core/orchestrator/peaks.h"

namespace es::daemon::api {

namespace {

void add_task_peaks(const state::Tables& tables, ServiceId service,
                    const orchestrator::TaskPeaks& reported, schema::ServiceUsage& usage) {
  uint64_t last_run_index = 0;
  for (const state::Ref<Task>& task : tables.tasks_of_service(service)) {
    const auto found = reported.find(task->id);
    if (found == reported.end()) continue;
    const wire::TaskPeak& peak = found->second;
    usage.is_settled = usage.is_settled || peak.observed_ns >= kMinPeakObservation.ns;
    if (!is_terminal(task->status.state)) {
      usage.task_peak_bytes[task->id.to_string()] = peak.memory_bytes;
    } else if (task->meta.created_index >= last_run_index) {
      last_run_index = task->meta.created_index;
      usage.last_run_bytes = peak.memory_bytes;
    }
  }
}

}  // namespace

schema::SiteUsage site_usage(const state::Tables& tables, const wire::ReadingsByNode& readings) {
  const orchestrator::TaskPeaks reported = orchestrator::credible_peaks(tables, readings);
  const std::vector<ServicePeak> peaks = orchestrator::current_peaks(tables, reported, {});
  schema::SiteUsage site;
  for (const auto& [id, service] : tables.rows<Service>()) {
    if (is_one_off(*service->spec.task)) continue;
    const ServicePeak* const peak = find_peak(peaks, id);
    const auto& reserved = service->spec.task->resources.reservations;
    site.services.push_back({service->spec.name, service->job_status.has_value(),
                             peak != nullptr ? peak->memory_bytes : 0,
                             peak != nullptr ? peak->cpu_nano : 0, reserved.memory_bytes,
                             reserved.cpu_nano, find_peak(tables.cluster()->peaks, id) != nullptr});
    add_task_peaks(tables, id, reported, site.services.back());
  }
  for (const auto& [id, node] : tables.rows<Node>()) {
    schema::BoardUsage board{node->description.hostname};
    if (const auto found = readings.find(id); found != readings.end())
      board.peaks = found->second.day_peaks;
    for (const NodeDevice& device : node->devices.devices)
      board.devices.push_back(device.aliases.empty() ? device.path : device.aliases.front());
    site.boards.push_back(std::move(board));
  }
  return site;
}

}  // namespace es::daemon::api
