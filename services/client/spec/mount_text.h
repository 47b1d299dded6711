#pragma once
// Parses the values of the flags that put something into a container: --mount, --secret and --config.

#include <string_view>

#include "core/base/result.h"
#include "services/shared/json/json_fwd.h"

namespace es::client {

// Returns Docker's Mount object. Errors: kInvalid, kUnsupported.
Result<nlohmann::ordered_json> parse_mount(std::string_view text);

// Parses "NAME" or "source=NAME,target=FILE,uid=0,gid=0,mode=0444" into a secret or config
// reference of Docker's API. `name_member` is "SecretName" or "ConfigName". The daemon adds the ID.
// Errors: kInvalid.
Result<json::Json> parse_file_reference(std::string_view text, const char* name_member);

}  // namespace es::client
