#pragma once
// Parses and prints JSON, with size limits.

#include <cstddef>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "nlohmann/json.hpp"
#include "services/shared/json/json_fwd.h"

namespace es::json {

// Equal to http::kMaxBodyBytes, so that every request body fits. Error messages repeat both limits.
constexpr size_t kMaxTextBytes = 4 << 20;
// Nested arrays and objects. Limits the stack that recursive functions on a document need.
constexpr int kMaxDepth = 64;

// Parses exactly one JSON value. If members of an object have the same name, the last one counts,
// as in Go. Errors: kInvalid with one sentence, also if the text is nested too deeply; kLimit if it
// is too long or has too many values.
Result<Json> parse(std::string_view text);

// Like parse(), for a manifest, an index or the configuration of an image. It allows fewer values,
// which take at most 3 MiB, because many pulls run at once.
Result<Json> parse_image_document(std::string_view text);

// Prints one line without spaces. Bytes that are not UTF-8 become U+FFFD: a task's error text may
// contain any bytes.
std::string print(const Json& value);

}  // namespace es::json
