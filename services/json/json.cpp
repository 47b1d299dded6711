#include "services/json/json.h"

#include "services/json/document_builder.h"
#include "services/json/response.h"

namespace es::json {

namespace {

// Checked before parsing, so that a hostile text costs no memory. Ignores brackets inside strings.
bool nested_too_deeply(std::string_view text) {
  int depth = 0;
  bool in_string = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (in_string) {
      if (c == '\\')
        ++i;
      else if (c == '"')
        in_string = false;
    } else if (c == '"') {
      in_string = true;
    } else if (c == '[' || c == '{') {
      if (++depth > kMaxDepth) return true;
    } else if (c == ']' || c == '}') {
      --depth;
    }
  }
  return false;
}

Result<Json> parse_within(std::string_view text, size_t max_bytes, const char* max_text) {
  if (text.size() > max_bytes)
    return over_limit(std::string("the JSON text is longer than ") + max_text);
  if (nested_too_deeply(text)) return invalid("the JSON text is nested deeper than 64 levels");
  // The parser treats a NUL byte as the end, and would ignore the text after it.
  if (text.find('\0') != std::string_view::npos)
    return invalid("the JSON text contains a NUL byte");
  DocumentBuilder builder;
  if (Json::sax_parse(text.begin(), text.end(), &builder)) return std::move(builder).take();
  if (builder.has_too_many_values())
    return over_limit("the JSON text has more than 500,000 values");
  return invalid(text.empty() ? "the JSON text is empty" : "the text is not valid JSON");
}

}  // namespace

Result<Json> parse(std::string_view text) { return parse_within(text, kMaxTextBytes, "4 MiB"); }
Result<Json> parse_response(std::string_view text) {
  return parse_within(text, kMaxResponseBytes, "8 MiB");
}

std::string print(const Json& value) {
  return value.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace es::json
