#pragma once
// Parses the values of --secret and --config.

#include <string_view>

#include "core/base/result.h"
#include "services/json/json_fwd.h"

namespace es::cli {

// Parses "NAME" or "source=NAME,target=FILE,uid=0,gid=0,mode=0444" into a secret or config
// reference of Docker's API. `name_member` is "SecretName" or "ConfigName". The daemon adds the ID.
// Errors: kInvalid.
Result<json::Json> parse_file_reference(std::string_view text, const char* name_member);

}  // namespace es::cli
