#pragma once
// The last releases of each stack, and what they say about each other.

#include "core/state/releases.h"

namespace es::orchestrator {

void remove_releases(state::Draft& draft, const std::string& stack);

// Returns the newest release of each stack, by the name of the stack.
std::map<std::string, state::Ref<StackRelease>> newest_releases(const state::Draft& draft);

// Returns the services that have the stack's label.
std::vector<state::Ref<Service>> services_of(const state::Draft& draft, const std::string& stack);

// Returns true if `stack stop` has stopped a service of the stack.
bool is_stack_stopped(const state::Draft& draft, const std::string& stack);

// Returns where a rollback without a number leads; null if there is no such release.
ReleaseRef rollback_target(const state::Draft& draft, const Releases& releases, WallTime wall);

// Returns the newest release that has succeeded, or whose new version a service has; null if none.
ReleaseRef running_release(const state::Draft& draft, const Releases& releases);

// Names the loaded images, secrets, configs and networks that the cluster no longer has.
std::vector<std::string> missing_parts(const state::Draft& draft, const StackRelease& release);

// Names the services that still have the version of this failed release, or of an earlier one since
// the last good release.
std::vector<std::string> kept_services(const state::Draft& draft, const StackRelease& release);
// Says what has become of the stack: "stack shop went back to release 3". Pre: `release` has failed.
std::string aftermath_of(const state::Draft& draft, const StackRelease& release);

}  // namespace es::orchestrator
