// Schedules of jobs: in any time zone, the next due time is later, and is then the latest one.

#include "core/model/job_schedule.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  es::fuzz::Input input(data, size);
  const es::WallTime now{es::minutes(static_cast<int64_t>(input.below(16'000'000)) * 9).ns};
  es::ServiceSpec spec;
  spec.mode.global_job.emplace();
  spec.labels[es::kScheduleTimeZoneLabel] = input.text(63);
  spec.labels[es::kScheduleLabel] = input.rest();
  const auto schedule = es::schedule_of(spec);
  if (const auto due = schedule ? schedule->next(now) : std::nullopt)
    ES_ASSERT(*due > now && schedule->latest(*due) == due);
  return 0;
}
