#pragma once
// Replaces $NAME, ${NAME}, ${NAME:-default}, ${NAME:?error} and ${NAME:+other} in values (Compose
// specification, "Interpolation"). Without the colon, an empty variable counts as set. $$ is a
// dollar sign, and so is a $ before anything but a name or a brace.

#include <map>
#include <string>
#include <vector>

#include "services/client/compose/yaml.h"

namespace es::client::compose {

using Variables = std::map<std::string, std::string, std::less<>>;

// Interpolates all values of `document` in place. Adds a warning for each variable that is not set.
// Errors: kInvalid.
Status interpolate(Value& document, const Variables& variables, std::vector<std::string>& warnings);

}  // namespace es::client::compose
