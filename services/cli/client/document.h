#pragma once
// Lets commands read the daemon's JSON documents without the prefix json::.

#include <algorithm>

#include "services/cli/format/human.h"
#include "services/json/json.h"
#include "services/json/lenient.h"

namespace es::cli {

using json::flag_at, json::number_at, json::text_at, json::time_at, json::value_at;
using json::Json, json::text_of;

// Formats the byte count at `pointer` with human_size(): "4.27MB".
inline std::string size_at(const Json& document, const char* pointer) {
  return human_size(static_cast<uint64_t>(std::max<int64_t>(number_at(document, pointer), 0)));
}

}  // namespace es::cli
