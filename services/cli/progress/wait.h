#pragma once
// Waits for services to converge, at the end of `stack deploy`, and of `service create`, `scale`,
// `update` and `rollback`, unless --detach is set.

#include <string>
#include <vector>

#include "core/base/time.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/console.h"

namespace es::cli {

// Waits until the service has converged, and shows the progress unless `quiet` is set. Ctrl-C ends
// the wait with success, and leaves the service unchanged. Errors: kPrecondition, with the cause,
// if an update has paused or was rolled back, or if tasks cannot start; those of the daemon.
Status wait_until_converged(const Console& console, EngineClient& engine,
                            const std::string& service_id, bool quiet);

// Like wait_until_converged(), but waits for the end of the job's current run, even if the job has a
// schedule.
Status wait_for_run(const Console& console, EngineClient& engine, const std::string& job,
                    bool quiet);

struct StackService {
  std::string name;
  bool is_unchanged = false;   // so it needs no monitor period if its tasks run
  bool must_complete = false;  // another service waits for its exit
};

struct StackWait {
  bool quiet = false;
  Duration timeout = minutes(10);  // while no service shows anything new
};

struct StackOutcome {
  bool has_ended = false;             // false after Ctrl-C
  std::vector<std::string> failures;  // "SERVICE: CAUSE"
};

// Like wait_for_stack(), but services that have failed are no error. Errors: those of the daemon.
Result<StackOutcome> watch_stack(const Console& console, EngineClient& engine,
                                 const std::string& stack,
                                 const std::vector<StackService>& deployed, StackWait options);

// Does the same as wait_until_converged() for the services of a stack at once, with one line for
// each. Prints the cause of each failure on standard error, with the last output of the task. A
// service may also run once and exit with code 0.
Status wait_for_stack(const Console& console, EngineClient& engine, const std::string& stack,
                      const std::vector<StackService>& deployed, StackWait options);

// Sleeps for `duration`, or until a signal is handled.
void sleep_for(Duration duration);

}  // namespace es::cli
