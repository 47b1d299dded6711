#pragma once
// BackupRunner: while this node leads, it makes the backups of Cluster::backup when they are due,
// and records how each has ended. A child process does the work, so that the memory of scrypt and
// of the state leaves with it (docs/internals/design/volumes.md#backups).

#include <memory>
#include <optional>

#include "platform/linux/loop/jobs.h"
#include "services/daemon/resources.h"

namespace es::daemon {

class BackupRunner {
 public:
  // Destroy the member before this object: it may hold a call to it.
  explicit BackupRunner(const Resources& resources);

 private:
  // Null unless this node leads a cluster that has a schedule, and is not being restored.
  const BackupSchedule* schedule() const;
  void check();
  void start(const BackupSchedule& due);
  void end(Result<BackupRun> run, Duration duration);

  const Resources& node_;
  const Logger log_;
  uint64_t revision_ = 0;  // of the schedule when the last run began
  uint64_t job_ = 0;       // the ID of the job of that run; 0: it has ended
  // How that run has ended, until the schedule has another revision. So a record that cannot be
  // committed is sent again, and the backup is not made again.
  std::optional<BackupRun> outcome_;
  bool is_waiting_ = false;  // for a barrier or a command
  loop::Timer timer_{node_.loop, [this] { check(); }};
  loop::Jobs jobs_{node_.post, 1};
  std::unique_ptr<api::Subscription> watch_;
};

}  // namespace es::daemon
