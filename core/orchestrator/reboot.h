#pragma once
// The rules of a rolling reboot. All of its state is in the tables, so any leader continues it.
//
// One node at a time: it waits until the cluster keeps its quorum without it, reboots, and starts its
// tasks. The first phase that takes longer than kRebootTimeout stops the whole reboot for good.

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// Checks that the node can reboot now. Errors: kPrecondition, with the remedy.
Status check_may_reboot(const state::Draft& draft, const state::Liveness& liveness,
                        const Node& node);

// Errors: kInvalid without a node; kNotFound; kPrecondition during another reboot, an upgrade or a
// restore, and as for check_may_reboot().
Status start_reboot(const RebootNodes& command, state::Draft& draft, const CommandContext& context);

// Returns the cluster's reboot after its next step; unchanged if none is due. `elapsed` is the time
// since its last change. Pre: it is running.
RollingReboot advanced_reboot(const state::Draft& draft, const state::Liveness& liveness,
                              Duration elapsed);

}  // namespace es::orchestrator
