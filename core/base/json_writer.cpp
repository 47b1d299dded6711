#include "core/base/json_writer.h"

#include "core/base/text.h"
#include "core/base/utf8.h"

namespace es {

bool is_json_text(std::string_view text) { return is_utf8(text) && text.find('\0') == text.npos; }

void JsonWriter::separate() {
  if (needs_comma_) bytes_ += ',';
  needs_comma_ = true;
}

void JsonWriter::open(char bracket) {
  separate();
  bytes_ += bracket;
  needs_comma_ = false;
}

void JsonWriter::close(char bracket) {
  bytes_ += bracket;
  needs_comma_ = true;
}

void JsonWriter::key(std::string_view name) {
  separate();
  quote(name);
  bytes_ += ':';
  needs_comma_ = false;
}

void JsonWriter::text(std::string_view value) {
  separate();
  quote(value);
}

void JsonWriter::literal(std::string_view value) {
  separate();
  bytes_ += value;
}

void JsonWriter::boolean(bool value) {
  separate();
  bytes_ += value ? "true" : "false";
}

void JsonWriter::quote(std::string_view value) {
  if (!invalid_text_ && !is_json_text(value)) invalid_text_ = std::string(value);
  bytes_ += '"';
  for (const char c : value) {
    if (c == '"' || c == '\\') {
      bytes_ += '\\';
      bytes_ += c;
    } else if (static_cast<uint8_t>(c) < 0x20) {
      bytes_ += "\\u" + hex_text(static_cast<uint8_t>(c), 4);
    } else {
      bytes_ += c;
    }
  }
  bytes_ += '"';
}

}  // namespace es
