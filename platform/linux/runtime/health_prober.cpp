#include "platform/linux/runtime/health_prober.h"

#include "platform/linux/os/wall_clock.h"
#include "platform/linux/runtime/task_records.h"

namespace es::runtime {

void HealthProber::probe(TaskId task, std::function<void(Probe)> done, int retries) {
  if (freezer_.defer(task, [this, task, retries, done] { probe(task, done, retries); })) return;
  const auto fail = [&](std::string why) {
    done({os::wall_now(), os::wall_now(), -1, std::move(why)});
  };
  const TaskDirectory directory(options_, task);
  const std::optional<HealthCheck> check = read_health(directory.path());
  if (!check) return fail("cannot read the health check in " + directory.path());
  const auto running = running_.emplace(running_.end());
  running->task = task;
  const Status started =
      running->start(loop_, shim_, probe_command(context_, directory, check->timeout), directory,
                     [this, task, retries, running, done](Probe result) {
                       const bool is_void = running->was_frozen && result.exit_code != 0;
                       running_.erase(running);
                       if (is_void && retries > 0) return probe(task, done, retries - 1);
                       done(std::move(result));
                     });
  if (started.ok()) return;
  running_.erase(running);
  fail(started.error().message);
}

}  // namespace es::runtime
