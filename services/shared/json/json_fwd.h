#pragma once
// Forward declaration of Json, for headers that only pass it on. Including json.h adds a second to
// the compile time.

#include "nlohmann/json_fwd.hpp"

namespace es::json {

// Objects keep the order in which their members were added, as Docker's responses do.
using Json = nlohmann::ordered_json;

}  // namespace es::json
