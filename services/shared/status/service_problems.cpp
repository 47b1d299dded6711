#include "services/shared/status/service_problems.h"

#include "core/base/text.h"
#include "core/model/volume_mirror.h"
#include "services/shared/status/findings.h"

namespace es::status {

namespace {

using namespace schema;

// Kubernetes has the same deadline for the progress of a deployment.
constexpr int64_t kMaxUpdateIdleSeconds = 600;

constexpr int64_t kMaxJobDelaySeconds = 10;  // above the time in which a leader notices a new time

constexpr std::string_view kServiceTasks = "edgeswarm service ps --no-trunc {}";
constexpr std::string_view kServiceLogs = "edgeswarm service logs --tail 20 {}";

// Returns "2 tasks are pending: REASON"; empty if the service has no such slots.
std::string slots_text(const std::optional<SlotCount>& slots, const char* one, const char* many) {
  if (!slots) return {};
  return std::to_string(slots->count) + (slots->count == 1 ? " task " : " tasks ") +
         (slots->count == 1 ? one : many) + with_colon(slots->reason);
}

// Returns true if the update is making progress, and so explains missing tasks.
bool check_update(const UpdateOverview& update, const Findings& found) {
  using enum UpdateState;
  if (update.state == kPaused || update.state == kRollbackPaused)
    found.error("update-paused", either(update.message, "update paused"),
                update.state == kPaused ? "edgeswarm service rollback {}" : kServiceTasks);
  if (update.state != kUpdating && update.state != kRollbackStarted) return false;
  if (update.idle_s <= kMaxUpdateIdleSeconds) return true;
  found.error("update-stuck",
              std::string(update.state == kUpdating ? "its update" : "its rollback") +
                  " has made no progress for " + std::to_string(update.idle_s / 60) + " minutes",
              kServiceTasks);
  return false;
}

void check_job(const JobOverview& job, const Findings& found) {
  const std::string age = age_text(seconds(job.overdue_s));
  if (!job.has_clock)
    found.error("clock-not-set",
                "it does not run, because the manager's clock is not set; it needs NTP or a "
                "real-time clock",
                "on a laptop: edgeswarm time set");
  else if (job.overdue_s > kMaxJobDelaySeconds && job.is_running)
    found.error("job-overrun",
                "its last run has not ended, and the next one was due " + age + " ago",
                kServiceLogs);
  else if (job.overdue_s > kMaxJobDelaySeconds)
    found.error("job-overdue",
                "its run was due " + age + " ago, and has not started; check the leader's clock",
                "edgeswarm time ls");
}

}  // namespace

void check_service(const ServiceOverview& service, std::vector<Problem>& all) {
  if (service.is_suspended) return;
  const Findings found(all, "service", service.name);
  if (service.duplicate_device)
    found.warn("device-duplicate",
               "its device " + *service.duplicate_device +
                   "; if one of them is not trusted, add a constraint",
               "edgeswarm device ls");
  if (service.missing_device)
    found.error("device-missing",
                "its device " + *service.missing_device + " has gone; the task runs without it",
                "edgeswarm device ls");
  if (service.unseen_data)
    found.error("data-unseen",
                "it cannot see " + *service.unseen_data +
                    ", which it mounts; run it on each board with `deploy: {mode: global}` under a "
                    "new name, or pin it to one board with a constraint",
                kServiceTasks);
  if (service.held > 0)
    found.warn(
        "task-held",
        "it runs a version from after the backup, which only its board knows; to go back to the "
        "backup's, restore its volumes or, if it has none, run `edgeswarm service update --force " +
            service.name + "`; to go on, deploy the newer version again",
        service.stack.empty() ? "edgeswarm service update --image IMAGE {}"
                              : "in the project of " + service.stack + ": edgeswarm stack deploy");
  const size_t count_before = all.size();
  if (service.crash_looping)
    found.error("crash-loop",
                slots_text(service.crash_looping, "is in a crash loop", "are in a crash loop"),
                either(service.crash_looping->advice, kServiceLogs));
  found.error("task-failed", slots_text(service.failed, "has failed", "have failed"), kServiceLogs);
  if (service.pending)
    found.error("task-pending", slots_text(service.pending, "is pending", "are pending"),
                either(service.pending->advice, kServiceTasks));
  found.error("task-stranded",
              slots_text(service.stranded, "waits for a node that is down",
                         "wait for nodes that are down, among them"),
              kServiceTasks);
  found.error("task-unhealthy", slots_text(service.unhealthy, "is unhealthy", "are unhealthy"),
              kServiceLogs);
  if (service.job) check_job(*service.job, found);
  const bool is_updating = service.update && check_update(*service.update, found);
  if (all.size() > count_before || service.is_job()) return;

  const int64_t exited = service.exited ? service.exited->count : 0;  // a service may run only once
  if (service.mode == Mode::kGlobal && service.desired == 0 && exited == 0)
    found.warn("no-suitable-node", "it runs nowhere: no active node meets its constraints",
               "edgeswarm service inspect --pretty {}");
  if (service.running + exited >= service.desired || (is_updating && service.running > 0)) return;
  const std::string starting = slots_text(service.starting, "is starting", "are starting");
  const std::string cause = std::to_string(service.running) + " of " +
                            std::to_string(service.desired) + " tasks run" +
                            (starting.empty() ? "" : "; " + starting);
  if (service.running == 0)
    found.error("tasks-missing", cause, kServiceTasks);
  else
    found.warn("tasks-missing", cause, kServiceTasks);
}

}  // namespace es::status
