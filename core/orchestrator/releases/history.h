#pragma once
// The last releases of each stack, and what they say about each other.

#include "core/state/draft.h"

namespace es::orchestrator {

using Releases = std::vector<state::Ref<StackRelease>>;  // of one stack, the oldest first

Releases releases_of(const state::Draft& draft, const std::string& stack);

// Returns the newest release of each stack, by the name of the stack.
std::map<std::string, state::Ref<StackRelease>> newest_releases(const state::Draft& draft);

// Returns the services that have the stack's label.
std::vector<state::Ref<Service>> services_of(const state::Draft& draft, const std::string& stack);

// Returns true if `stack stop` has stopped a service of the stack.
bool is_stack_stopped(const state::Draft& draft, const std::string& stack);

// Compares two specifications, apart from the registry login and the counter of forced updates.
bool is_same_version(ServiceSpec a, const ServiceSpec& b);

// Returns true if the release has this version of the service.
bool has_version(const StackRelease& release, const ServiceSpec& spec);
bool has_same_versions(const StackRelease& a, const StackRelease& b);

// Returns the newest release that has succeeded; null if there is none.
state::Ref<StackRelease> last_good_release(const Releases& releases);

// Returns true if `release` has succeeded, and a rollback has then returned to an earlier one.
bool was_rolled_back(const Releases& releases, const StackRelease& release);

// Returns where a rollback without a number leads: to the newest release that has succeeded, was not
// rolled back, and differs from the one that runs. Null if there is none.
state::Ref<StackRelease> rollback_target(const Releases& releases);

// Names the loaded images, secrets, configs and networks that the cluster no longer has.
std::vector<std::string> missing_parts(const state::Draft& draft, const StackRelease& release);

// Names the services that still have the version of this failed release, or of an earlier one since
// the last good release.
std::vector<std::string> kept_services(const state::Draft& draft, const StackRelease& release);
// Says what has become of the stack: "stack shop went back to release 3". Pre: `release` has failed.
std::string aftermath_of(const state::Draft& draft, const StackRelease& release);

}  // namespace es::orchestrator
