#include "services/daemon/alerting/peak_recorder.h"

#include <utility>

#include "core/orchestrator/peaks.h"
#include "services/daemon/api/views.h"

namespace es::daemon {

PeakRecorder::PeakRecorder(const Resources& resources, const api::Backends& backends)
    : node_(resources), backends_(backends) {
  timer_.after(kMinPeakObservation);
}

bool PeakRecorder::is_due() const {
  const auto cluster = node_.member.cluster_row();
  return cluster && node_.member.get()->node().leads() &&
         !node_.member.tables()->rows<Service>().empty() &&
         orchestrator::may_record_peaks(*cluster, backends_.system.now());
}

// After a failure, the next poll finds the same news.
void PeakRecorder::poll() {
  timer_.after(kMinPeakObservation);
  if (!is_due()) return;
  api::collect_all_readings(
      backends_, [this, alive = std::weak_ptr(alive_)](const wire::ReadingsByNode& readings) {
        if (alive.expired() || !is_due()) return;
        const state::Tables& tables = *node_.member.tables();
        if (auto command = orchestrator::peaks_to_record(
                tables, orchestrator::credible_peaks(tables, readings)))
          node_.member.submit(std::move(*command), [](const auto&) {});
      });
}

}  // namespace es::daemon
