#include "services/client/console/schedule_text.h"

#include "core/base/ascii.h"
#include "core/model/job_schedule.h"
#include "services/client/console/document.h"
#include "services/client/console/inspect.h"

namespace es::client {

namespace {

constexpr const char* kLastRunPointer = "/JobStatus/LastExecution";
constexpr const char* kNextRunPointer = "/JobStatus/NextExecution";
// Allows for the start of the run, and for a client whose clock is a little ahead.
constexpr Duration kOverdueAfter = seconds(10);

std::string schedule_label(const Json& service, const char* label) {
  const std::string holder = service.contains("Spec") ? "/Spec/Labels/" : "/Labels/";
  return text_at(service, (holder + label).c_str());
}

std::string with_time(const std::string& text, const Json& service, const char* pointer) {
  const WallTime at = time_at(service, pointer);
  if (at == WallTime{}) return text;
  return json::rfc3339({at.ns - at.ns % seconds(1).ns}) + " (" + text + ")";
}

}  // namespace

bool has_schedule(const Json& service) { return !schedule_label(service, kScheduleLabel).empty(); }

std::string last_run_text(const Json& service, WallTime now) {
  if (!has_schedule(service)) return {};
  const WallTime last = time_at(service, kLastRunPointer);
  if (last == WallTime{}) return "never";
  return last - now > kOverdueAfter ? "in the future" : lowered(human_age(last, now));
}

std::string next_run_text(const Json& service, WallTime now) {
  if (!has_schedule(service)) return {};
  if (schedule_label(service, kScheduleLabel) == kManualSchedule) return kManualSchedule;
  const WallTime next = time_at(service, kNextRunPointer);
  if (next == WallTime{} || now < kMinScheduleTime) return "when the clock is set";
  if (next > now) return "in " + lowered(human_duration(next - now));
  return now - next > kOverdueAfter ? "overdue" : "now";
}

std::string schedule_lines(const Json& service, WallTime now) {
  if (!has_schedule(service)) return {};
  const std::string zone = schedule_label(service, kScheduleTimeZoneLabel);
  return pretty_line(0, "Schedule", schedule_label(service, kScheduleLabel)) +
         pretty_line(1, "Time Zone", zone.empty() ? "UTC" : zone) +
         pretty_line(1, "Last Run",
                     with_time(last_run_text(service, now), service, kLastRunPointer)) +
         pretty_line(1, "Next Run",
                     with_time(next_run_text(service, now), service, kNextRunPointer));
}

}  // namespace es::client
