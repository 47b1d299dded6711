#include "core/text_template/printf.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <optional>

#include "core/base/amount.h"
#include "core/base/printable.h"
#include "core/base/utf8.h"
#include "core/text_template/evaluator.h"

namespace es::text_template {

namespace {

struct Directive {
  std::string flags;
  int width = 0;       // 0..999
  int precision = -1;  // 0..999; -1: none
  char verb = 0;       // 0: unknown
};

// Reads what follows a '%'.
Directive read_directive(std::string_view& format) {
  const auto take = [&format](std::string_view allowed, size_t max_size) {
    const auto taken = format.substr(0, std::min(format.find_first_not_of(allowed), max_size));
    format.remove_prefix(taken.size());
    return taken;
  };
  const auto take_number = [&] {
    return static_cast<int>(parse_count(take("0123456789", 3)).value_or(0));
  };
  Directive directive;
  directive.flags = take("-+ 0", 4);
  directive.width = take_number();
  if (!take(".", 1).empty()) directive.precision = take_number();
  if (const auto verb = take("%vsqtdoxXefg", 1); !verb.empty()) directive.verb = verb[0];
  return directive;
}

template <class Number>
std::string number_text(const Directive& directive, const char* size_modifier, Number number) {
  std::array<char, 1400> buffer{};  // 309 digits of a double, and 999 after the point
  const std::string format = "%" + directive.flags + "*.*" + size_modifier + directive.verb;
  std::snprintf(buffer.data(), buffer.size(), format.c_str(), directive.width, directive.precision,
                number);
  return buffer.data();
}

std::string in_quotes(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    const size_t at = std::string_view("\"\\\n\r\t").find(c);
    out += at == text.npos ? std::string{c} : std::string{'\\', "\"\\nrt"[at]};
  }
  return one_line(printable_json(out)) + '"';
}

// Returns nothing if the verb does not fit the value. Width and precision count code points.
std::optional<std::string> apply_directive(const Directive& directive, const Value& value) {
  const auto is_verb = [&](std::string_view verbs) {
    return verbs.find(directive.verb) != verbs.npos;
  };
  const bool is_nil = value.kind == Kind::kNil;
  const bool is_integer = is_nil || value.kind == Kind::kInteger;
  if (is_verb("doxX") && is_integer)
    return number_text(directive, "ll", static_cast<long long>(value.integer));
  if (is_verb("efg") && (is_integer || value.kind == Kind::kFloat))
    return number_text(directive, "", value.number);
  if (!is_verb("vsqt")) return std::nullopt;
  std::string text = is_nil && is_verb("s") ? "" : to_text(value);
  if (is_verb("q")) text = in_quotes(value.shared_members ? text : value.text);
  if (is_verb("t")) text = bool_value(value.is_true()).text;
  int width = 0;
  size_t size = 0;
  for (; size < text.size() && width != directive.precision; ++width)
    size += first_code_point(std::string_view(text).substr(size)).size;
  text.resize(size);
  const auto has = [&](char flag) { return directive.flags.find(flag) != text.npos; };
  const auto padding = static_cast<size_t>(std::max(directive.width - width, 0));
  return has('-') ? text.append(padding, ' ') : text.insert(0, padding, has('0') ? '0' : ' ');
}

}  // namespace

Result<Value> print_formatted(Call& call) {
  ES_TRY(const Value first, call.next_string());
  const std::string whole = to_text(first);
  std::string out;
  for (std::string_view format = whole;;) {
    const size_t percent = format.find('%');
    ES_CHECK(call.evaluator().append(out, format.substr(0, percent)));
    if (percent == format.npos) return string_value(std::move(out));
    format.remove_prefix(percent + 1);
    const Directive directive = read_directive(format);
    std::optional<std::string> text = "%";
    if (directive.verb == 0) return call.evaluator().error("unknown verb for printf");
    if (directive.verb != '%') {
      ES_TRY(const Value value, call.next());
      text = apply_directive(directive, value);
    }
    if (!text) return call.evaluator().error(std::string("wrong type for %") + directive.verb);
    ES_CHECK(call.evaluator().append(out, *text));
  }
}

}  // namespace es::text_template
