#pragma once
// A bundle that was made with --prune removes the stacks of its series that it lacks. Each gets a
// release without services in the bundle's request, so it goes when the other releases succeed, and
// returns if they fail their trial (docs/internals/design/bundles.md#channels).

#include "core/orchestrator/commands/command.h"
#include "core/state/draft.h"

namespace es::orchestrator {

// Returns the series whose bundle has last deployed this stack; empty if that was done by hand. A
// rollback does not count, nor does a release that has gone back.
std::string series_of(const Releases& releases);

// Returns the releases that the request needs in addition to its own. Errors: those of
// plan_release().
Result<std::vector<StackRelease>> plan_removals(const state::Draft& draft,
                                                const SubmitRelease& command,
                                                const CommandContext& context);

// Returns the services that the request of `release` removes with their stacks. They give way to it
// like the pruned services of its own stack. Empty if it is a removal itself.
std::vector<state::Ref<Service>> departing_services(const state::Draft& draft,
                                                    const StackRelease& release);
// The counterpart for a removal: the services to which its request gives a new version. Empty for
// any other release.
std::vector<state::Ref<Service>> arriving_services(const state::Draft& draft,
                                                   const StackRelease& release);

// `finishing`: the releases of one request that have nothing left to do. Returns false if another
// command has replaced, changed or stopped a release of that request.
bool has_whole_request_succeeded(const state::Draft& draft,
                                 const std::vector<StackRelease>& finishing);

// Call this before a command removes the releases of `stack`. If the newest is under way, its request
// can no longer succeed, and so removes no stack.
void cancel_removals(state::Draft& draft, const std::string& stack);

// If `newest` has removed its stack, and can no longer go back, removes the stack's releases, and
// those of its secrets, configs and networks that no service uses. Volumes stay.
void finish_removal(state::Draft& draft, const CommandContext& context, const StackRelease& newest);

}  // namespace es::orchestrator
