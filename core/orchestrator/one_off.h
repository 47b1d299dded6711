#pragma once
// One-off services: the copies that `stack run` makes of a service, each for one command. Such a
// copy is an ordinary job, so it follows the same data and is fenced in the same way.

#include "core/orchestrator/commands/command.h"
#include "core/orchestrator/round.h"

namespace es::orchestrator {

// Results and errors are those of execute().
Result<CommandResult> run_one_off(const RunOneOff& command, state::Draft& draft,
                                  const CommandContext& context);

class OneOffSupervisor {
 public:
  // Call this for each service before it is reconciled, also for one that is gone. Stops a one-off
  // service whose task has ended or must leave its node, and removes one whose TTL has passed.
  void supervise(Round& round, ServiceId id);

 private:
  std::map<ServiceId, std::pair<Version, Instant>>
      renewals_;  // when this leader first saw the version
};

}  // namespace es::orchestrator
