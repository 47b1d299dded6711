#pragma once
// Reboots the board, and tells one boot from the next.

#include <cstdint>
#include <string>

#include "core/base/log.h"
#include "platform/linux/loop/jobs.h"

namespace es::daemon {

class CurrentMember;

// Returns BootReport::id. The first call after a boot creates a file in `run_dir`.
uint64_t current_boot_id(const std::string& run_dir);

// Asks systemd for a reboot, so that edgeswarm-shutdown.service stops the tasks in order. Blocks.
// Errors: kIo.
Status reboot_board(const os::Cancellation& cancellation);

// Rebooter: carries out each order of a rolling reboot once, and reports a failure to the leader.
class Rebooter {
 public:
  // `member` outlives this object.
  Rebooter(loop::Post post, CurrentMember& member, Logger log)
      : member_(member), log_(std::move(log)), jobs_(std::move(post), 1) {}

  // `reboot` is a RollingReboot::id.
  void start(uint64_t reboot);

 private:
  void report_failure(uint64_t reboot, std::string error);

  CurrentMember& member_;
  Logger log_;
  uint64_t last_reboot_ = 0;
  loop::Jobs jobs_;
};

}  // namespace es::daemon
