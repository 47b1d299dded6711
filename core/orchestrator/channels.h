#pragma once
// The rules for the rows of channels: whose turn it is, which bundle is accepted, and what its
// outcome is. Managers do the I/O, and only the leader gives a verdict. None of these functions
// writes to the draft unless a row changes.

#include <set>
#include <string>

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// Errors: kConflict if it is another manager's turn, or the bundle needs no manager; kPrecondition if
// it is older than the last one; kNotFound if there is nothing to dismiss; kInvalid, kLimit; those of
// start_upgrade().
Status update_channel(const UpdateChannel& command, state::Draft& draft,
                      const CommandContext& context);

// These three need an origin with a bundle. The first checks that it may deploy `stack`. Errors:
// kPrecondition, kInvalid, kLimit.
Status check_bundle_release(const state::Draft& draft, const ReleaseOrigin& origin,
                            const std::string& stack);
// `stacks` are all that the bundle has. `has_releases` is false if it changes no stack.
void accept_bundle(state::Draft& draft, const ReleaseOrigin& origin,
                   const std::set<std::string>& stacks, bool has_releases);
void fail_bundle(state::Draft& draft, const ReleaseOrigin& origin, const std::string& cause);

// Gives each bundle its outcome whose roll-out or releases have ended.
void settle_channels(state::Draft& draft);

}  // namespace es::orchestrator
