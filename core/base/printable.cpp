#include "core/base/printable.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/base/utf8.h"

namespace es {

namespace {

struct CodePointRange {
  uint32_t first;
  uint32_t last;
};

// Control characters, line separators, marks that change the writing direction, and invisible
// characters (Unicode's Default_Ignorable_Code_Point). With any of them, a text could look
// different from what it is. This includes joiners, so Persian text and some emoji are shown in
// separate parts, but stay readable.
constexpr CodePointRange kUnprintable[]{
    {0x00, 0x1f},     {0x7f, 0x9f},       {0xad, 0xad},       {0x34f, 0x34f},     {0x61c, 0x61c},
    {0x115f, 0x1160}, {0x17b4, 0x17b5},   {0x180b, 0x180f},   {0x200b, 0x200f},   {0x2028, 0x202e},
    {0x2060, 0x206f}, {0x3164, 0x3164},   {0xfe00, 0xfe0f},   {0xfeff, 0xfeff},   {0xffa0, 0xffa0},
    {0xfff0, 0xfffb}, {0x1bca0, 0x1bca3}, {0x1d173, 0x1d17a}, {0xe0000, 0xe0fff},
};

bool is_unprintable(uint32_t c) {
  return std::ranges::any_of(kUnprintable, [c](const CodePointRange& range) {
    return c >= range.first && c <= range.last;
  });
}

// Returns the escape sequence of JSON. A character above U+FFFF becomes a surrogate pair (RFC 8259
// section 7).
std::string json_escape(uint32_t c) {
  if (c >= 0x10000)
    return json_escape(0xd800 + ((c - 0x10000) >> 10)) + json_escape(0xdc00 + (c & 0x3ff));
  return "\\u" + hex_text(c, 4);
}

}  // namespace

std::string one_line(std::string_view text) {
  std::string line;
  while (!text.empty()) {
    const CodePoint next = first_code_point(text);
    if (next.value == kInvalidCodePoint)
      line += "?";
    else if (is_unprintable(next.value))
      line += " ";
    else
      line += text.substr(0, next.size);
    text.remove_prefix(next.size);
  }
  return line;
}

std::string printable_json(std::string_view document) {
  std::string out;
  while (!document.empty()) {
    const CodePoint next = first_code_point(document);
    const bool is_layout = next.value == '\n';  // inside a string it is escaped already
    if (is_unprintable(next.value) && !is_layout)
      out += json_escape(next.value);
    else
      out += document.substr(0, next.size);
    document.remove_prefix(next.size);
  }
  return out;
}

}  // namespace es
