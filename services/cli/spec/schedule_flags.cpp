#include <array>

#include "core/model/job_schedule.h"
#include "services/cli/spec/flag.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

Status set_schedule_label(Json& spec, const char* label, const std::string& text) {
  ES_CHECK(check_schedule_label(label, text));
  spec["Labels"][label] = text;
  return {};
}

Status set_schedule(Json& spec, const std::string& text) {
  if (text != "none") return set_schedule_label(spec, kScheduleLabel, text);
  if (!spec.contains("Labels") || !spec["Labels"].is_object()) return {};
  for (const char* label :
       {kScheduleLabel, kScheduleTimeZoneLabel, kScheduleConcurrencyLabel, kScheduleMissedLabel})
    spec["Labels"].erase(label);
  return {};
}

constexpr std::array kScheduleFlags{
    SpecFlag{"schedule", "CRON", "When a job runs: \"0 3 * * *\", @daily, manual or none",
             set_schedule},
    SpecFlag{"schedule-timezone", "ZONE", "Time zone, such as Europe/Berlin (default UTC)",
             [](Json& spec, const std::string& text) {
               return set_schedule_label(spec, kScheduleTimeZoneLabel, text);
             }},
    SpecFlag{"schedule-concurrency", "POLICY",
             "If the last run has not ended: queue, forbid or replace (default queue)",
             [](Json& spec, const std::string& text) {
               return set_schedule_label(spec, kScheduleConcurrencyLabel, text);
             }},
    SpecFlag{"schedule-missed", "POLICY", "Runs to catch up: one or skip (default one)",
             [](Json& spec, const std::string& text) {
               return set_schedule_label(spec, kScheduleMissedLabel, text);
             }},
};

}  // namespace

std::span<const SpecFlag> schedule_flags() { return kScheduleFlags; }

}  // namespace es::cli
