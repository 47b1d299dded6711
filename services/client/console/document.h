#pragma once
// Lets commands read the daemon's JSON documents without the prefix json::.

#include <algorithm>

#include "services/client/console/human.h"
#include "services/shared/json/lenient.h"
#include "services/shared/json/read.h"

namespace es::client {

using json::flag_at, json::number_at, json::text_at, json::time_at, json::value_at;
using json::Json, json::text_of;

// Converts a response of /edgeswarm/v1 to its struct in services/shared/schema. Ignores what a newer daemon
// has added. Errors: those of the response; kInvalid if a member has another type.
template <class T>
Result<T> read_as(const Result<Json>& response) {
  if (!response.ok()) return response.error();
  T document{};
  ES_CHECK(json::read(*response, document, json::Path::lenient()));
  return document;
}

// Formats the byte count at `pointer` with human_size(): "4.27MB".
inline std::string size_at(const Json& document, const char* pointer) {
  return human_size(static_cast<uint64_t>(std::max<int64_t>(number_at(document, pointer), 0)));
}

inline std::string digits_at(const Json& document, const char* pointer) {
  return std::to_string(number_at(document, pointer));
}

}  // namespace es::client
