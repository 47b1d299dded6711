#include "core/text_template/scanner.h"

#include <algorithm>
#include <charconv>

#include "core/base/ascii.h"
#include "core/base/utf8.h"

namespace es::text_template {

namespace {

constexpr std::string_view kOpen = "{{";
constexpr std::string_view kClose = "}}";
constexpr std::string_view kBlanks = " \t\r\n";

std::string_view without_leading_blanks(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(kBlanks), text.size()));
}

// Reads what follows a backslash, and appends its meaning to `out` (The Go Programming Language
// Specification, "Rune literals", without \U). Pre: `rest` is not empty.
bool read_escape(std::string_view& rest, std::string& out) {
  const char letter = rest[0];
  if (const size_t at = std::string_view("abfnrtv\\\"'").find(letter); at != rest.npos) {
    out += "\a\b\f\n\r\t\v\\\"'"[at];
    rest.remove_prefix(1);
    return true;
  }
  const bool is_hex = letter == 'x' || letter == 'u';
  const size_t size = letter == 'u' ? 5 : 3;
  if (rest.size() < size) return false;
  uint32_t code = 0;
  const char* const end = rest.data() + size;
  if (std::from_chars(rest.data() + is_hex, end, code, is_hex ? 16 : 8).ptr != end) return false;
  rest.remove_prefix(size);
  const auto put = [&out](uint32_t byte) { out += static_cast<char>(byte); };
  if (letter != 'u' || code < 0x80) {
    put(code);
    return code <= 0xff;
  }
  if (code >= 0x800) put(0xe0 | code >> 12);
  put(code >= 0x800 ? 0x80 | (code >> 6 & 0x3f) : 0xc0 | code >> 6);
  put(0x80 | (code & 0x3f));
  return true;
}

}  // namespace

Result<std::string_view> Scanner::open_action() {
  std::string_view text = rest_.substr(0, rest_.find(kOpen));
  rest_.remove_prefix(text.size());
  if (trims_) text = without_leading_blanks(text);
  action_ = rest_;
  if (rest_.empty()) return text;
  if (rest_.find(kClose) == rest_.npos) return invalid(action() + " has no }}");
  rest_.remove_prefix(kOpen.size());
  if (rest_[0] != '-' || kBlanks.find(rest_[1]) == kBlanks.npos) return text;
  rest_.remove_prefix(1);
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

bool Scanner::close_action() {
  trims_ = kBlanks.find(peek()) != kBlanks.npos && take("-}}");
  return trims_ || take(kClose);
}

void Scanner::skip_blanks() { rest_ = without_leading_blanks(rest_); }

bool Scanner::has_operand() const {
  const std::string_view next = without_leading_blanks(rest_);
  return !next.empty() && next[0] != '}' && next[0] != ')' && next[0] != '|' &&
         !next.starts_with("-}}");
}

bool Scanner::take(std::string_view token) {
  const std::string_view next = without_leading_blanks(rest_);
  if (!next.starts_with(token)) return false;
  rest_ = next.substr(token.size());
  return true;
}

bool Scanner::take_word(std::string_view word) {
  Scanner ahead = *this;
  ahead.skip_blanks();
  return ahead.take_name() == word && take(word);
}

std::string_view Scanner::take_name() {
  size_t size = 0;
  while (size < rest_.size() &&
         (is_alphanumeric(rest_[size]) || rest_[size] == '_' || rest_[size] == '.'))
    ++size;
  const std::string_view name = rest_.substr(0, size);
  rest_.remove_prefix(size);
  return name;
}

bool Scanner::take_comment() {
  Scanner ahead = *this;
  const size_t end = ahead.take("/*") ? ahead.rest_.find("*/") : rest_.npos;
  if (end == rest_.npos) return false;
  rest_ = ahead.rest_.substr(end + 2);
  return true;
}

Result<std::optional<std::string>> Scanner::take_quoted(bool has_all_escapes) {
  const char quote = peek();
  std::string text;
  for (rest_.remove_prefix(1); !rest_.empty();) {
    const char c = rest_[0];
    rest_.remove_prefix(1);
    if (c == quote) return std::optional(std::move(text));
    if (c != '\\' || quote == '`' || rest_.empty())
      text += c;
    else if (!(has_all_escapes || peek() == '"' || peek() == '\\') || !read_escape(rest_, text))
      return std::optional<std::string>();
  }
  return invalid(action() + " has a quote that is not closed");
}

std::string Scanner::action() const {
  constexpr size_t kMaxShownBytes = 80;
  const size_t close = action_.find(kClose);
  return shortened(action_.substr(0, close == action_.npos ? close : close + kClose.size()),
                   kMaxShownBytes);
}

}  // namespace es::text_template
