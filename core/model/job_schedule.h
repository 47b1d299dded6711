#pragma once
// JobSchedule: when a job runs, as the labels of its service say (docs/guide/run/jobs.md).

#include <array>
#include <optional>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/model/cron.h"
#include "core/model/service.h"

namespace es {

constexpr const char* kScheduleLabel = "edgeswarm.schedule";
constexpr const char* kScheduleTimeZoneLabel = "edgeswarm.schedule.timezone";
constexpr const char* kScheduleConcurrencyLabel = "edgeswarm.schedule.concurrency";
constexpr const char* kScheduleMissedLabel = "edgeswarm.schedule.missed";
// The schedule of a job that only `service run` starts.
constexpr const char* kManualSchedule = "manual";

// A clock that shows an earlier time (2020-01-01) has not been set.
constexpr WallTime kMinScheduleTime{seconds(1'577'836'800).ns};

// What happens at a due time while the previous run has not ended.
enum class Concurrency : uint8_t { kQueue, kForbid, kReplace };
constexpr auto enum_names(Concurrency) {
  return std::array{EnumName{Concurrency::kQueue, "queue"},
                    EnumName{Concurrency::kForbid, "forbid"},
                    EnumName{Concurrency::kReplace, "replace"}};
}

struct JobSchedule {
  std::vector<Cron> crons;  // empty: manual
  TimeZone zone;
  Concurrency concurrency = Concurrency::kQueue;
  bool catches_up = true;

  // Returns the first due time after `after`; nothing if there is none.
  std::optional<WallTime> next(WallTime after) const;
  // Returns the last due time up to `at`; nothing if there is none since 1970.
  std::optional<WallTime> latest(WallTime at) const;
};

// Stores the value of one of the labels above in `schedule`. Errors: kInvalid.
Status read_schedule_label(std::string_view name, std::string_view value, JobSchedule& schedule);
// Checks the value of one of the labels above. Errors: kInvalid.
Status check_schedule_label(std::string_view name, std::string_view value);

// Returns nothing if the service is not a job, or has no valid schedule.
std::optional<JobSchedule> schedule_of(const ServiceSpec& spec);

// Checks that the labels fit each other and the mode, but not their values. Errors: kInvalid.
Status check_schedule_use(const ServiceSpec& spec);

// Returns the due time of the job's next run, which is in the past while that run is delayed.
// Returns nothing if there is none, or if no leader has had a clock yet.
std::optional<WallTime> next_run_of(const JobSchedule& schedule, const JobStatus& status);

}  // namespace es
