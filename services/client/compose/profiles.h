#pragma once
// Selects services by their key `profiles` (Compose specification, "Profiles").

#include "services/client/compose/project.h"

namespace es::client::compose {

// The enabled profiles, separated by commas; "*" enables all.
constexpr const char* kProfilesVariable = "COMPOSE_PROFILES";

// Removes the services that have profiles, but no enabled one, and the key from the others. Errors:
// kInvalid.
Status apply_profiles(Project& project);

}  // namespace es::client::compose
