#include "services/client/compose/jobs.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/model/job_schedule.h"

namespace es::client::compose {

namespace {

// Returns the member of `map`. A new one has the location of `map`.
Value& member_to_fill(Value& map, const std::string& key) {
  map.kind = Value::Kind::kMapping;
  const auto found = std::ranges::find(map.children, key, &Value::key);
  if (found != map.children.end()) return *found;
  Value& added = map.children.emplace_back();
  added.line = map.line;
  added.file = map.file;
  added.key = key;
  added.path = map.path.empty() ? key : map.path + "." + key;
  return added;
}

void fill_member(Value& map, const std::string& key, const std::string& text) {
  Value& member = member_to_fill(map, key);
  member.kind = Value::Kind::kScalar;
  member.is_quoted = true;
  member.text = text;
}

Status check_trigger(const char* label, const Value& value) {
  const Status valid = check_schedule_label(label, value.text);
  return valid.ok() ? valid : value.make_error(valid.error().message);
}

// `schedule` is one entry or a list. An entry is an expression, or a mapping with the key cron.
Status add_schedule_labels(const Value& schedule, Value& labels) {
  const std::span<const Value> entries = schedule.kind == Value::Kind::kSequence
                                             ? std::span<const Value>(schedule.children)
                                             : std::span<const Value>(&schedule, schedule ? 1 : 0);
  std::string crons;
  for (const Value& entry : entries) {
    const bool is_short = entry.kind == Value::Kind::kScalar;
    if (!is_short) ES_CHECK(check_keys(entry, "cron timezone concurrency missed_fires"));
    if (!is_short && !entry["cron"]) return entry.make_error("the key cron is missing");
    const Value& cron = is_short ? entry : entry["cron"];
    ES_CHECK(check_trigger(kScheduleLabel, cron));
    crons += (crons.empty() ? "" : "; ") + cron.text;
    for (const auto& [key, label] : {std::pair("timezone", kScheduleTimeZoneLabel),
                                     {"concurrency", kScheduleConcurrencyLabel},
                                     {"missed_fires", kScheduleMissedLabel}}) {
      if (entry[key].text != entries.front()[key].text)
        return entry.make_error("all schedules of a job must have the same " + std::string(key));
      if (!entry[key]) continue;
      ES_CHECK(check_trigger(label, entry[key]));
      fill_member(labels, label, entry[key].text);
    }
  }
  fill_member(labels, kScheduleLabel, crons.empty() ? kManualSchedule : crons);
  return {};
}

Status convert_job(Project& project, Value& job) {
  const Value triggers = job["triggers"];
  ES_CHECK(check_keys(triggers, "manual schedule*"));
  ES_TRY(const bool is_manual, bool_of(triggers["manual"]));
  if (!is_manual && !triggers["schedule"])
    return job.make_error("a job needs triggers.schedule, or triggers.manual: true");
  if (!is_manual && triggers["manual"]) {
    project.warnings.push_back(
        triggers["manual"].diagnostic("stacks ignore this key; `service run` can start any job"));
  }
  for (const char* key : {"deploy", "deploy.labels"}) {
    if (job[key] && job[key].kind != Value::Kind::kMapping)
      return job[key].make_error("must be a mapping");
  }
  std::erase_if(job.children, [](const Value& one) { return one.key == "triggers"; });
  // In Compose, a job that fails has ended.
  const bool has_restart_policy = job["restart"] || job["deploy.restart_policy"];
  Value& deploy = member_to_fill(job, "deploy");
  if (!has_restart_policy)
    fill_member(member_to_fill(deploy, "restart_policy"), "condition", "none");
  if (!deploy["mode"]) fill_member(deploy, "mode", "replicated-job");
  if (!deploy["mode"].text.ends_with("-job"))
    return deploy["mode"].make_error("must be replicated-job or global-job");
  return add_schedule_labels(triggers["schedule"], member_to_fill(deploy, "labels"));
}

}  // namespace

Status convert_jobs_to_services(Project& project) {
  std::vector<Value> jobs = project.document["jobs"].children;
  std::erase_if(project.document.children, [](const Value& one) { return one.key == "jobs"; });
  for (Value& job : jobs) {
    if (project.document["services"].find(job.key) != nullptr)
      return job.make_error("a service has the same name; rename one of them");
    ES_CHECK(convert_job(project, job));
    Value& slot = member_to_fill(member_to_fill(project.document, "services"), job.key);
    slot = std::move(job);
  }
  return {};
}

}  // namespace es::client::compose
