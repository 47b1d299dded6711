#pragma once
// ServicePeak: the most that a task of a service has recently used
// (docs/internals/design/tasks.md#peaks).

#include <algorithm>
#include <cstdint>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"

namespace es {

// The cluster stores peaks no more often than this.
constexpr Duration kPeakWriteInterval = hours(1);
// A peak counts for at least this long, so that a weekly chore is among its causes.
constexpr Duration kPeakWindow = hours(7 * 24);
// A task must have run for this long before its use says anything.
constexpr Duration kMinPeakObservation = minutes(5);
// Each change of the cluster writes the whole list.
constexpr size_t kMaxServicePeaks = 512;

struct ServicePeak {
  ServiceId service;
  int64_t memory_bytes = 0;  // without the cache that the kernel could drop
  int64_t cpu_nano = 0;      // in the busiest minute
  uint64_t build = 0;        // a hash of the image and the command that have used this

  static constexpr auto kFields = field_list(field(1, "ServiceID", &ServicePeak::service),
                                             field(2, "MemoryBytes", &ServicePeak::memory_bytes),
                                             field(3, "NanoCPUs", &ServicePeak::cpu_nano),
                                             field(4, "Build", &ServicePeak::build));
  bool operator==(const ServicePeak&) const = default;
};

// `peaks` is sorted by service. Returns null if the service has none.
inline const ServicePeak* find_peak(const std::vector<ServicePeak>& peaks, ServiceId service) {
  const auto found = std::ranges::lower_bound(peaks, service, {}, &ServicePeak::service);
  return found != peaks.end() && found->service == service ? &*found : nullptr;
}

}  // namespace es
