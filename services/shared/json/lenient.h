#pragma once
// Reads single values from documents that other programs extend, such as manifests and the daemon's
// responses, and ignores the rest. A value that is missing or null is read as empty or 0. Returned
// references point into the document. read.h converts whole documents, strictly.

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "services/shared/json/json_fwd.h"

namespace es::json {

// Returns the member with exactly this name, or null.
const Json& member(const Json& object, const char* name);
// Finds a member of an object; null if there is none. Like Go's decoder, it prefers the exact name,
// but accepts any case: docker-py writes "replicated".
const Json* find_member(const Json& object, std::string_view name);

// For documents whose errors must be reported: these read member(), and fail with kInvalid, which
// names the member, if it has another type.
Result<std::string> text_member(const Json& object, const char* name);
Result<std::vector<std::string>> texts_member(const Json& object, const char* name);
// Reads a command line. Like Docker, accepts a single string instead of a list.
Result<std::vector<std::string>> words_member(const Json& object, const char* name);
Result<std::map<std::string, std::string>> text_map_member(const Json& object, const char* name);
// Reads the names of an object that is used as a set: {"80/tcp": {}}.
Result<std::vector<std::string>> names_member(const Json& object, const char* name);
// Reads a list of objects.
Result<std::vector<const Json*>> objects_member(const Json& object, const char* name);

// Returns the value at a JSON pointer (RFC 6901) such as "/Spec/Name", or null. Pre: `pointer` is
// well-formed.
const Json& value_at(const Json& document, const char* pointer);

// For documents that are only shown: these read value_at(), and a value of another type as empty.
std::string text_at(const Json& document, const char* pointer);
int64_t number_at(const Json& document, const char* pointer);
bool flag_at(const Json& document, const char* pointer);
WallTime time_at(const Json& document, const char* pointer);  // RFC 3339
// Returns "" if `value` is not a string.
std::string text_of(const Json& value);

}  // namespace es::json
