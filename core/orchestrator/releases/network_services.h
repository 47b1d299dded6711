#pragma once
// The services with which a release can cut its site off from the server of its bundles
// (docs/internals/design/bundles.md#the-updater). ChannelCheck has the managers' part of this rule.

#include "core/state/draft.h"

namespace es::orchestrator {

// They go back when a manager has asked for a header in vain, and none has come for this long.
constexpr Duration kChannelCheckTimeout = minutes(10);

// Returns true if the service can change the routes, the firewall or the name resolution of its board.
bool can_affect_board_network(const ServiceSpec& spec);

// Returns ReleaseTrial::network_services for a release that is planned, and has not begun.
std::vector<std::string> network_services_of(const state::Draft& draft,
                                             const StackRelease& release);

// Returns the phase that the releases of the series are in; never kRolledBack.
CheckPhase check_phase_of(const state::Draft& draft, const std::string& series);

// Ends the check for each release of the series that has succeeded, because `manager` has got a header.
// That proves nothing while a task of a network service is still to start there.
void pass_channel_check(state::Draft& draft, const std::string& series, NodeId manager);

// Leaves only the network services in the way back of a release that is on trial. The missing header
// says nothing against the others, and an old version may not work after a migration.
void keep_other_services(StackRelease& release);

}  // namespace es::orchestrator
