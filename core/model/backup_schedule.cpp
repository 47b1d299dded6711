#include "core/model/backup_schedule.h"

#include <array>

#include "core/base/printable.h"
#include "core/model/job_schedule.h"

namespace es {

namespace {

// The first covers boards that are still booting after a power cut. There are only three, because a
// run that fails late has read every volume.
constexpr std::array kBackupRetryBackoff{minutes(1), minutes(15), hours(2)};
// Beyond twice the time of the last backup. Must exceed what a first backup usually takes.
constexpr Duration kBackupGracePeriod = hours(1);
constexpr size_t kMaxBackupTextBytes = 512;  // of a schedule, a time zone or a directory

Result<JobSchedule> backup_times(const BackupSpec& spec) {
  JobSchedule times;
  ES_CHECK(read_schedule_label(kScheduleLabel, spec.schedule, times));
  ES_CHECK(read_schedule_label(kScheduleTimeZoneLabel, spec.time_zone, times));
  if (times.crons.empty()) return invalid("a schedule of backups needs times, such as @daily");
  return times;
}

}  // namespace

std::optional<WallTime> BackupSchedule::due_at(WallTime now) const {
  // To wait for a time that a wrong clock has recorded could stop the backups for years.
  if (changed_at - now > DueTimes::kMaxClockLead) return now;
  if (is_requested) return changed_at;
  const auto times = backup_times(spec);
  return times.ok() ? times->next(changed_at) : std::nullopt;
}

std::optional<WallTime> BackupSchedule::next_attempt_at(WallTime now) const {
  if (is_requested) return now;
  if (now < kMinScheduleTime) return std::nullopt;
  const std::optional<WallTime> due = due_at(now);
  if (failures == 0 || failures > kBackupRetryBackoff.size()) return due;
  const WallTime retry = changed_at + kBackupRetryBackoff[failures - 1];
  return due && *due < retry ? *due : retry;
}

std::optional<Duration> BackupSchedule::overdue_by(WallTime now) const {
  const std::optional<WallTime> due = due_at(now);
  const Duration usual = last_success ? last_success->duration : Duration();
  if (!due || now - *due <= kBackupGracePeriod + usual * 2) return std::nullopt;
  return now - *due;
}

Status check_backup_spec(const BackupSpec& spec) {
  for (const std::string* text : {&spec.schedule, &spec.time_zone, &spec.directory}) {
    if (text->size() > kMaxBackupTextBytes || one_line(*text) != *text)
      return invalid(
          "the schedule, its time zone and its directory must each be one line of at "
          "most " +
          std::to_string(kMaxBackupTextBytes) + " bytes");
  }
  ES_CHECK(backup_times(spec));
  if (!spec.directory.starts_with('/'))
    return invalid("the directory of the backups must be an absolute path, such as /media/usb");
  if (spec.keep < 1 || spec.keep > kMaxKeptBackups)
    return invalid("the number of backups to keep must be from 1 to " +
                   std::to_string(kMaxKeptBackups));
  if (spec.has_bind_volumes && !spec.has_volumes)
    return invalid("--bind-volumes does not work with --no-volumes");
  return {};
}

}  // namespace es
