
#include "core/model/job_schedule.h"
#include "core/model/volume_mirror.h"
#include "services/client/spec/flag.h"
#include "services/shared/json/json.h"

namespace es::client {

namespace {

Status set_schedule_label(const char* label, Json& spec, const std::string& text) {
  ES_CHECK(check_schedule_label(label, text));
  spec["Labels"][label] = text;
  return {};
}

Status set_schedule(Json& spec, const std::string& text) {
  if (text != "none") return set_schedule_label(kScheduleLabel, spec, text);
  if (!spec.contains("Labels") || !spec["Labels"].is_object()) return {};
  for (const char* label :
       {kScheduleLabel, kScheduleTimeZoneLabel, kScheduleConcurrencyLabel, kScheduleMissedLabel})
    spec["Labels"].erase(label);
  return {};
}

Status set_mirror_label(const char* label, Json& spec, const std::string& text) {
  ES_CHECK(check_mirror_label(label, text));
  spec["Labels"][label] = text;
  return {};
}

}  // namespace

std::vector<SpecFlag> service_label_flags() {
  return {
      {"schedule", "CRON", "When a job runs: \"0 3 * * *\", @daily, manual or none", set_schedule},
      {"schedule-timezone", "ZONE", "Time zone, such as Europe/Berlin (default UTC)",
       std::bind_front(set_schedule_label, kScheduleTimeZoneLabel)},
      {"schedule-concurrency", "POLICY",
       "If the last run has not ended: queue, forbid or replace (default queue)",
       std::bind_front(set_schedule_label, kScheduleConcurrencyLabel)},
      {"schedule-missed", "POLICY", "Runs to catch up: one or skip (default one)",
       std::bind_front(set_schedule_label, kScheduleMissedLabel)},
      {"mirror", "DURATION",
       "Keep a copy of its volumes, of at most this age, on another node, or off",
       std::bind_front(set_mirror_label, kMirrorLabel)},
      {"failover", "DURATION",
       "Go on with that copy when its node or disk is lost for this long, or off",
       std::bind_front(set_mirror_label, kFailoverLabel)},
  };
}

}  // namespace es::client
