#pragma once
// Enrollment: brings a new board into a cluster without an operator, as edgeswarm.conf says. It
// tries until it succeeds, because the network or the managers may come days later. Then it removes
// the line from the file, so that the card holds no token, and a board that leaves does not join
// again.

#include "core/base/backoff.h"
#include "services/config/settings.h"
#include "services/daemon/membership/membership_controller.h"

namespace es::daemon {

class Enrollment {
 public:
  // Does nothing if the settings ask for nothing. The references outlive this object. Do not run
  // the loop between its destruction and that of `membership`, which may hold a call to it.
  Enrollment(loop::Loop& loop, const config::Settings& settings, const CurrentMember& member,
             MembershipController& membership, Logger log);

 private:
  void attempt();
  void on_attempt_done(const Status& outcome);
  void finish();
  bool is_in_wanted_cluster() const;

  const config::Settings& settings_;
  const CurrentMember& member_;
  MembershipController& membership_;
  Logger log_;
  Backoff backoff_;
  loop::Timer timer_;
};

}  // namespace es::daemon
