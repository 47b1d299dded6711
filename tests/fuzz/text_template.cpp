// Templates of --format and of configs. check_format() refuses only what cannot be rendered, and
// the document cannot add control characters to the output.

#include "core/model/placeholders.h"
#include "services/shared/json/format_template.h"
#include "services/shared/json/json.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const es::json::Json document = *es::json::parse(
      R"({"S":"a:\u001b b","N":3,"F":0.5,"B":true,"Z":null,"L":["x",{"A":[]}],"M":{"k\u001b":"v"}})");
  const std::string_view text = es::fuzz::Input(data, size).view();
  static_cast<void>(es::check_template(text).ok());
  // Nested loops reach their limit only after many seconds with sanitizers.
  size_t loops = 0;
  for (size_t at = 0; (at = text.find("range", at)) != text.npos; ++at) ++loops;
  if (loops > 2) return 0;
  const auto output = es::json::render_format(text, document, es::json::FormatInput::kDocument);
  if (!output.ok()) return 0;
  ES_ASSERT(es::json::check_format(text).ok());
  if (text.find_first_of("\\\x1b") == text.npos) ES_ASSERT(output->find('\x1b') == text.npos);
  return 0;
}
