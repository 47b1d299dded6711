#pragma once
// What the services and the boards of a site have recently used.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/wire/readings.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

// All figures are those of one task. 0: none, or unknown.
struct ServiceUsage {
  std::string name;
  bool is_job = false;
  int64_t peak_memory_bytes = 0;  // without the cache that the kernel could drop, and without leaks
  int64_t peak_cpu_nano = 0;      // in the busiest minute
  int64_t reserved_memory_bytes = 0;
  int64_t reserved_cpu_nano = 0;
  bool is_settled = false;  // a task has run for long enough to judge the reservation
  std::map<std::string, int64_t> task_peak_bytes = {};  // of each running task, by its ID
  int64_t last_run_bytes = 0;                           // the peak of a job's last run

  static constexpr auto kFields =
      field_list(field(1, "Name", &ServiceUsage::name), field(2, "Job", &ServiceUsage::is_job),
                 field(3, "PeakMemoryBytes", &ServiceUsage::peak_memory_bytes),
                 field(4, "PeakNanoCPUs", &ServiceUsage::peak_cpu_nano),
                 field(5, "ReservedMemoryBytes", &ServiceUsage::reserved_memory_bytes),
                 field(6, "ReservedNanoCPUs", &ServiceUsage::reserved_cpu_nano),
                 field(7, "Settled", &ServiceUsage::is_settled),
                 field(8, "TaskPeakBytes", &ServiceUsage::task_peak_bytes),
                 field(9, "LastRunBytes", &ServiceUsage::last_run_bytes));
};

struct BoardUsage {
  std::string name;
  std::optional<wire::DayPeaks> peaks = {};  // absent if the board has not answered
  std::vector<std::string> devices = {};     // each by its first by-id name, or else by its path

  static constexpr auto kFields =
      field_list(field(1, "Name", &BoardUsage::name), field(2, "Peaks", &BoardUsage::peaks),
                 field(3, "Devices", &BoardUsage::devices));
};

// GET /usage.
struct SiteUsage {
  std::vector<ServiceUsage> services;
  std::vector<BoardUsage> boards;

  static constexpr auto kFields = field_list(field(1, "Services", &SiteUsage::services),
                                             field(2, "Boards", &SiteUsage::boards));
};

}  // namespace es::schema
