#pragma once
// Reads values from the daemon's JSON documents. A value that is missing or has another type is
// read as empty or 0.

#include <cstdint>
#include <string>

#include "core/base/time.h"
#include "services/json/json_fwd.h"

namespace es::cli {

using json::Json;

// `pointer` is a JSON pointer (RFC 6901): "/Spec/Name". Returns null if there is no value.
const Json& value_at(const Json& document, const char* pointer);
std::string text_at(const Json& document, const char* pointer);
int64_t number_at(const Json& document, const char* pointer);
bool flag_at(const Json& document, const char* pointer);
WallTime time_at(const Json& document, const char* pointer);
// Returns the text of a list's element, or "" if it is not a string.
std::string text_of(const Json& value);

// Formats the byte count at `pointer` with human_size(): "4.27MB".
std::string size_at(const Json& document, const char* pointer);

}  // namespace es::cli
