#pragma once
// Enrollment: brings a new board into a cluster without an operator, as edgeswarm.conf says. It
// tries until it succeeds, because the network or the managers may come days later. Then it removes
// the line from the file, so that the card holds no token, and a board that leaves does not join
// again.

#include <string>

#include "core/base/result.h"
#include "platform/linux/loop/timer.h"

namespace es::daemon {

class Daemon;

class Enrollment {
 public:
  // Does nothing if the settings ask for nothing. `daemon` outlives this object. Destroy both
  // without running the loop in between: the daemon may hold a call to this object.
  explicit Enrollment(Daemon& daemon);

 private:
  void attempt();
  void on_attempt_done(const Status& outcome);
  void finish();
  bool is_in_wanted_cluster() const;

  Daemon& daemon_;
  Duration backoff_;
  std::string logged_;  // the last reason to wait
  loop::Timer timer_;
};

}  // namespace es::daemon
