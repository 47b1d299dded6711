#include "services/cli/client/document.h"

#include "services/cli/format/human.h"
#include "services/json/json.h"
#include "services/json/time_text.h"

namespace es::cli {

const Json& value_at(const Json& document, const char* pointer) {
  static const Json kNone;
  const Json::json_pointer path(pointer);
  return document.contains(path) ? document.at(path) : kNone;
}

std::string text_of(const Json& value) {
  return value.is_string() ? value.get<std::string>() : std::string();
}

std::string text_at(const Json& document, const char* pointer) {
  return text_of(value_at(document, pointer));
}

int64_t number_at(const Json& document, const char* pointer) {
  const Json& value = value_at(document, pointer);
  return value.is_number() ? value.get<int64_t>() : 0;
}

bool flag_at(const Json& document, const char* pointer) {
  const Json& value = value_at(document, pointer);
  return value.is_boolean() && value.get<bool>();
}

WallTime time_at(const Json& document, const char* pointer) {
  auto time = json::parse_rfc3339(text_at(document, pointer));
  return std::move(time).value_or(WallTime{});
}

std::string size_at(const Json& document, const char* pointer) {
  return human_size(static_cast<uint64_t>(std::max<int64_t>(number_at(document, pointer), 0)));
}

}  // namespace es::cli
