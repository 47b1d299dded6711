#pragma once
// JsonWriter: writes JSON where services/shared/json is not available. A text that is not UTF-8 or has a
// zero byte makes the whole document invalid for programs written in C. invalid_text() returns the
// first such text.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace es {

class JsonWriter {
 public:
  void begin_object() { open('{'); }
  void end_object() { close('}'); }
  void begin_array() { open('['); }
  void end_array() { close(']'); }
  void key(std::string_view name);

  void text(std::string_view value);
  void number(int64_t value) { literal(std::to_string(value)); }
  void boolean(bool value);

  // Writes a member of the current object, or begins one.
  void begin_object(std::string_view name) { key(name), begin_object(); }
  void begin_array(std::string_view name) { key(name), begin_array(); }
  void member(std::string_view name, std::string_view value) { key(name), text(value); }
  void member(std::string_view name, const char* value) { key(name), text(value); }
  void member(std::string_view name, int64_t value) { key(name), number(value); }
  void member(std::string_view name, uint64_t value) { key(name), literal(std::to_string(value)); }
  void member(std::string_view name, bool value) { key(name), boolean(value); }
  template <class Texts>
  void member_texts(std::string_view name, const Texts& values) {
    begin_array(name);
    for (const auto& value : values) text(value);
    end_array();
  }

  // The first text that JSON cannot contain.
  const std::optional<std::string>& invalid_text() const { return invalid_text_; }
  const std::string& bytes() const { return bytes_; }

 private:
  void open(char bracket);
  void close(char bracket);
  void separate();
  void literal(std::string_view value);
  void quote(std::string_view value);

  std::string bytes_;
  bool needs_comma_ = false;
  std::optional<std::string> invalid_text_;
};

// True for UTF-8 without a zero byte.
bool is_json_text(std::string_view text);

}  // namespace es
