#include "services/daemon/shim/modes.h"
#include "services/daemon/shim/records.h"
#include "services/daemon/shim/runtime_call.h"
#include "services/daemon/shim/system_call.h"

namespace es::daemon::shim {

int run_exec(const Options& options, char** envp) {
  constexpr int kExecInput = 4;
  constexpr int kExecOutput = 5;
  constexpr int kExecErrors = 6;
  constexpr int kNotStarted = 126;
  set_name("edgeswarm-exec");
  if (become_subreaper() != 0 || duplicate(kExecInput, 0) < 0) return kNotStarted;
  for (int file = kTaskDirectory; file <= kExecErrors; ++file) close_on_exec(file);
  Reason unused;  // the client reads the OCI runtime's own message
  const int command = run_runtime(options, envp, kExecOutput, kExecErrors, -1, unused);
  // The command may run for months, and these files are in memory that all tasks share.
  unlink_at(kTaskDirectory, "process.json");
  unlink_at(kTaskDirectory, "pid");
  int status = 0;
  if (command <= 0 || wait_for(command, status, 0) != command) return kNotStarted;
  return exit_of_status(status).code;
}

}  // namespace es::daemon::shim
