#include "services/daemon/host/reboot.h"

#include <sys/wait.h>

#include "core/base/hash.h"
#include "core/identity/node_validation.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/os/file.h"
#include "platform/linux/runtime/child_process.h"
#include "services/daemon/member/current_member.h"

namespace es::daemon {

// The kernel's ID alone would outlast the reboot of a system container. The file alone
// would outlast any reboot if `run_dir` is on a disk.
uint64_t current_boot_id(const std::string& run_dir) {
  const std::string path = run_dir + "/boot-id";
  if (!os::exists(path) && !os::create_file(path, crypto::random_bytes(8), 0600).ok()) return 0;
  Hash64 hash;
  hash.add(os::read_small_file(path).value_or(""));
  hash.add(os::read_small_file("/proc/sys/kernel/random/boot_id").value_or(""));
  return hash.value() | 1;
}

// The shutdown may kill the command, or stop this daemon first; neither is a failure.
Status reboot_board(const os::Cancellation& cancellation) {
  ES_TRY(const int child, runtime::spawn_child("/usr/bin/env", {"env", "systemctl", "reboot"}, {}));
  int status = 0;
  while (waitpid(child, &status, WNOHANG) == 0 && cancellation.sleep(milliseconds(50)).ok()) {
  }
  if (!WIFEXITED(status) || WEXITSTATUS(status) == 0) return {};
  return Error{Errc::kIo,
               "`systemctl reboot` exited with code " + std::to_string(WEXITSTATUS(status))};
}

void Rebooter::start(uint64_t reboot) {
  if (std::exchange(last_reboot_, reboot) == reboot) return;
  log_.info("rebooting", {{"reason", "node reboot"}});
  jobs_.start([](const loop::Job& job) { return reboot_board(job.cancellation()); },
              [this, reboot](const Status& requested) {
                if (!requested.ok()) report_failure(reboot, requested.error().message);
              });
}

void Rebooter::report_failure(uint64_t reboot, std::string error) {
  log_.error("cannot reboot", {{"error", error}});
  identity::sanitize_text(error);
  Member* const member = member_.get();
  if (member == nullptr || member->node().has_left()) return;
  member->report([&](NodeDescription& node) { node.boot = {node.boot.id, reboot, error}; });
}

}  // namespace es::daemon
