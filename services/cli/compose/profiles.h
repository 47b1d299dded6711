#pragma once
// Selects services by their key `profiles` (Compose specification, "Profiles").

#include "services/cli/compose/project.h"

namespace es::cli::compose {

// The enabled profiles, separated by commas; "*" enables all.
constexpr const char* kProfilesVariable = "COMPOSE_PROFILES";

// Removes the services that have profiles, but no enabled one, and the key from the others. Errors:
// kInvalid.
Status apply_profiles(Project& project);

}  // namespace es::cli::compose
