#include "services/client/console/inspect.h"

#include "core/base/printable.h"
#include "services/shared/json/format_template.h"
#include "services/shared/json/json.h"

namespace es::client {

Status print_documents(const Console& console, const std::vector<Json>& documents,
                       const std::string& format) {
  if (format.empty()) {
    console.out(
        printable_json(Json(documents).dump(4, ' ', false, Json::error_handler_t::replace)) + "\n");
    return {};
  }
  for (const Json& document : documents) ES_CHECK(print_document(console, document, format));
  return {};
}

Status print_document(const Console& console, const Json& document, const std::string& format) {
  if (format == "json") {
    console.out(printable_json(json::print(document)) + "\n");
    return {};
  }
  ES_TRY(const std::string line,
         json::render_format(format, document, json::FormatInput::kDocument));
  console.out(line + "\n");
  return {};
}

std::string pretty_line(size_t indent, const std::string& name, const std::string& value,
                        size_t column) {
  std::string line(indent, ' ');
  line += one_line(name) + ":";
  if (value.empty()) return line + "\n";
  line.append(line.size() + 1 < column ? column - line.size() : 1, ' ');
  return line + one_line(value) + "\n";
}

std::string optional_line(size_t indent, const std::string& name, const std::string& value) {
  return value.empty() ? "" : pretty_line(indent, name, value);
}

std::string label_lines(const std::string& bullet, const Json& labels) {
  std::string out;
  for (const auto& [name, value] : labels.items())
    out += bullet + one_line(name + "=" + text_of(value)) + "\n";
  return out;
}

std::string list_text(const Json& list, const char* separator, const char* pointer) {
  std::string text;
  for (const Json& one : list) text += (text.empty() ? "" : separator) + text_at(one, pointer);
  return text;
}

}  // namespace es::client
