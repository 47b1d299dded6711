#include "core/model/job_schedule.h"

#include <algorithm>
#include <string>

#include "core/base/text.h"

namespace es {

namespace {

constexpr size_t kMaxCronsPerSchedule = 8;
constexpr std::array kScheduleLabels{kScheduleLabel, kScheduleTimeZoneLabel,
                                     kScheduleConcurrencyLabel, kScheduleMissedLabel};

Status read_crons(std::string_view text, std::vector<Cron>& crons) {
  if (text == kManualSchedule) return {};
  std::vector<std::string_view> parts = split_nonempty(text, ';');
  if (parts.empty()) parts.emplace_back();
  if (parts.size() > kMaxCronsPerSchedule)
    return invalid("a job can have at most " + std::to_string(kMaxCronsPerSchedule) + " schedules");
  for (const std::string_view part : parts) {
    ES_TRY(const Cron cron, parse_cron(part));
    crons.push_back(cron);
  }
  return {};
}

}  // namespace

Status read_schedule_label(std::string_view name, std::string_view value, JobSchedule& schedule) {
  if (name == kScheduleLabel) return read_crons(value, schedule.crons);
  if (name == kScheduleTimeZoneLabel) {
    ES_TRY(schedule.zone, parse_time_zone(value));
  } else if (name == kScheduleConcurrencyLabel) {
    if (!from_string(value, schedule.concurrency))
      return invalid("must be queue, forbid or replace");
  } else {
    if (value != "one" && value != "skip") return invalid("must be one or skip");
    schedule.catches_up = value == "one";
  }
  return {};
}

std::optional<WallTime> JobSchedule::next(WallTime after) const {
  std::optional<WallTime> first;
  for (const Cron& cron : crons) {
    const auto due_s = cron.next_s(std::max<int64_t>(after.ns, 0) / seconds(1).ns, zone);
    if (!due_s) continue;
    const WallTime due{seconds(*due_s).ns};
    if (!first || due < *first) first = due;
  }
  return first;
}

// A binary search, so that the cost does not depend on how many times have passed.
std::optional<WallTime> JobSchedule::latest(WallTime at) const {
  std::optional<WallTime> found;
  for (WallTime low, high = at; low < high;) {
    const WallTime middle = low + (high - low) / 2;
    if (const auto due = next(middle); due && *due <= at) {
      found = due;
      low = *due;
    } else {
      high = middle;
    }
  }
  return found;
}

Status check_schedule_label(std::string_view name, std::string_view value) {
  JobSchedule schedule;
  return read_schedule_label(name, value, schedule);
}

std::optional<JobSchedule> schedule_of(const ServiceSpec& spec) {
  if (!spec.mode.replicated_job && !spec.mode.global_job) return std::nullopt;
  if (!spec.labels.contains(kScheduleLabel)) return std::nullopt;
  JobSchedule schedule;
  for (const char* name : kScheduleLabels) {
    const auto label = spec.labels.find(name);
    if (label != spec.labels.end() && !read_schedule_label(name, label->second, schedule).ok())
      return std::nullopt;
  }
  return schedule;
}

Status check_schedule_use(const ServiceSpec& spec) {
  if (spec.labels.contains(kScheduleLabel)) {
    if (spec.mode.replicated_job || spec.mode.global_job) return {};
    return invalid(
        "only a job can have a schedule; create the service with the mode replicated-job or "
        "global-job");
  }
  for (const char* name : kScheduleLabels) {
    if (spec.labels.contains(name))
      return invalid(std::string(name) + " needs a schedule; add --schedule, or the label " +
                     kScheduleLabel);
  }
  return {};
}

std::optional<WallTime> next_run_of(const JobSchedule& schedule, const JobStatus& status) {
  if (status.handled.empty()) return std::nullopt;
  std::optional<WallTime> due = schedule.next(status.handled.back().last);
  for (size_t pass = 0; pass < status.handled.size(); ++pass) {
    for (const DueTimes& times : status.handled) {
      if (due && times.covers(*due, *due)) due = schedule.next(times.last);
    }
  }
  return due;
}

}  // namespace es
