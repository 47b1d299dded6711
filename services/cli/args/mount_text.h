#pragma once
// Parses the value of --mount: "type=bind,source=/srv,target=/data,readonly".

#include <string_view>

#include "core/base/result.h"
#include "services/json/json_fwd.h"

namespace es::cli {

// Returns Docker's Mount object. Errors: kInvalid, kUnsupported.
Result<nlohmann::ordered_json> parse_mount(std::string_view text);

}  // namespace es::cli
