#pragma once
// Waits for a service to converge, at the end of `service create`, `scale`, `update` and `rollback`,
// unless --detach is set.

#include <string>

#include "core/base/time.h"
#include "platform/linux/os/cancellation.h"
#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"

namespace es::client {

// Waits until the service has converged, and shows the progress unless `quiet` is set. Ctrl-C ends
// the wait with success, and leaves the service unchanged. Errors: kPrecondition, with the cause,
// if an update has paused or was rolled back, or if tasks cannot start; those of the daemon.
Status wait_until_converged(const Console& console, EngineClient& engine,
                            const std::string& service_id, bool quiet);

// Like wait_until_converged(), but waits for the end of the job's current run, even if the job has a
// schedule.
Status wait_for_run(const Console& console, EngineClient& engine, const std::string& job,
                    bool quiet);

// Sleeps for `duration`, or until a signal is handled.
void sleep_for(Duration duration);

// Polling: paces a loop that asks again until a timeout: `for (Polling poll(timeout); poll.next();)`.
class Polling {
 public:
  explicit Polling(Duration timeout = hours(24 * 365)) : timeout_(timeout) {}
  // Returns true at once for the first round. Later, it sleeps, or returns false after the timeout.
  bool next() {
    if (std::exchange(is_first_, false)) return true;
    if (elapsed() >= timeout_) return false;
    sleep_for(milliseconds(200));
    return true;
  }
  // The timeout begins again, for example because a manager has answered.
  void restart() { start_ = os::steady_now(); }
  Duration elapsed() const { return os::steady_now() - start_; }

 private:
  Duration timeout_;
  Instant start_ = os::steady_now();
  bool is_first_ = true;
};

}  // namespace es::client
