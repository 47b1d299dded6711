#pragma once
// Chrony: controls a running chronyd through chronyc(1). It changes no file of chrony, so a restart of
// chronyd undoes everything. Its functions block, except instance().

#include <string>
#include <vector>

#include "core/base/result.h"
#include "services/daemon/time/time_role.h"

namespace es::daemon {

class Chrony {
 public:
  struct Report {
    wire::TimeSource source = wire::TimeSource::kNone;
    bool has_real_time = false;         // see ChronyState
    std::vector<std::string> commands;  // that were needed
  };

  // chronyd's directory is beside `run_dir`, as /run/chrony is beside /run/edgeswarm. So a daemon
  // that a test or a demo has started leaves the machine's chronyd alone.
  explicit Chrony(const std::string& run_dir);

  // Returns a text that changes with each start of chronyd; empty if it does not run.
  std::string instance() const;

  // Errors: kIo.
  Result<Report> apply(const TimeRole& role) const;

  // Steps the system clock to the time that was `time` at `then`, by os::steady_now(). Takes up to a
  // second. Errors: kIo.
  Status set_clock(WallTime time, Instant then) const;

 private:
  // Returns the output. Stops at the first command that fails.
  Result<std::string> run(const std::vector<std::string>& commands) const;

  std::string socket_path_;
  // Has the role that was applied last, for the next daemon. It is in memory, as /run is.
  std::string record_path_;
};

}  // namespace es::daemon
