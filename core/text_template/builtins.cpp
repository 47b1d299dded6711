#include "core/text_template/builtins.h"

#include <algorithm>
#include <array>
#include <compare>
#include <cstdio>
#include <optional>

#include "core/base/amount.h"
#include "core/base/printable.h"
#include "core/base/utf8.h"
#include "core/text_template/dialect.h"
#include "core/text_template/evaluator.h"

namespace es::text_template {
namespace {

// The template function printf, a part of Go's fmt.Sprintf.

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

// Knows the verbs v, s, q, t, d, o, x, X, e, f and g, the flags "-+ 0", and a width and precision
// below 1000. Errors: kInvalid, also where Go would print a note such as "%!d(string=a)".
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

// `and` and `or`: returns the first argument whose truth is `decisive`, or else the last one.
Result<Value> first_that_is(bool decisive, Call& call) {
  Result<Value> value = call.next();
  while (value.ok() && value->is_true() != decisive && call.has_next()) value = call.next();
  if (value.ok()) ES_CHECK(call.skip_rest());
  return value;
}

Result<Value> negation(Call& call) {
  ES_TRY(const Value value, call.next());
  return bool_value(!value.is_true());
}

// Compares `a` with the next argument. JSON has one type of number, so unlike in Go, integers can
// be compared with floats.
Result<std::partial_ordering> compare_with_next(const Value& a, Call& call) {
  using Order = std::partial_ordering;
  ES_TRY(const Value b, call.next());
  const auto both_are = [&](Kind one, Kind other) {
    const auto is = [&](Kind kind) { return kind == one || kind == other || kind == Kind::kNil; };
    return is(a.kind) && is(b.kind);
  };
  if (both_are(Kind::kString, Kind::kString)) return Order(a.text <=> b.text);
  if (both_are(Kind::kBool, Kind::kBool) || both_are(Kind::kInteger, Kind::kInteger))
    return Order(a.integer <=> b.integer);
  if (both_are(Kind::kInteger, Kind::kFloat)) return a.number <=> b.number;
  if (a.kind == Kind::kNil || b.kind == Kind::kNil) return Order(a.is_true() <=> b.is_true());
  return call.evaluator().error("incompatible types for comparison");
}

Result<Value> equals_any(Call& call) {
  ES_TRY(const Value first, call.next());
  bool is_equal = false;
  do {
    ES_TRY(const auto order, compare_with_next(first, call));
    is_equal |= std::is_eq(order);
  } while (call.has_next());
  return bool_value(is_equal);
}

// The parameters are the results for less, equal and greater.
template <bool kIfLess, bool kIfEqual, bool kIfGreater>
Result<Value> comparison(Call& call) {
  ES_TRY(const Value first, call.next());
  ES_TRY(const auto order, compare_with_next(first, call));
  return bool_value(std::is_lt(order) ? kIfLess : std::is_eq(order) ? kIfEqual : kIfGreater);
}

// The bytes of a string, or the elements of a list or map.
Result<int64_t> size_of(const Value& value, const Call& call) {
  if (value.kind == Kind::kString) return static_cast<int64_t>(value.text.size());
  if (value.kind == Kind::kNil || value.shared_members)
    return static_cast<int64_t>(value.members().size());
  return call.evaluator().error("expected a string, a list or a map");
}

Result<Value> length(Call& call) {
  ES_TRY(const Value value, call.next());
  ES_TRY(const int64_t size, size_of(value, call));
  return integer_value(size);
}

// Returns the element that the next argument selects.
Result<Value> next_element(const Value& value, Call& call) {
  if (value.kind == Kind::kList) {
    ES_TRY(const int64_t at, call.next_integer());
    if (at < 0 || at >= std::ssize(value.members()))
      return call.evaluator().error("index out of range");
    return value.members()[static_cast<size_t>(at)].value;
  }
  if (value.kind != Kind::kMap && value.is_true())
    return call.evaluator().error("expected a list or a map");
  ES_TRY(const Value key, call.next());
  const Value* const found = value.find(key.text);
  // Nearly all maps of Docker's API have strings, whose zero value is "".
  return found != nullptr ? *found : string_value("");
}

Result<Value> element(Call& call) {
  Result<Value> value = call.next();
  while (value.ok() && call.has_next()) value = next_element(*value, call);
  return value;
}

Result<Value> slice(Call& call) {
  ES_TRY(const Value value, call.next());
  if (value.kind == Kind::kMap) return call.evaluator().error("expected a string or a list");
  ES_TRY(const int64_t size, size_of(value, call));
  ES_TRY(const int64_t begin, call.has_next() ? call.next_integer() : Result<int64_t>(0));
  ES_TRY(const int64_t end, call.has_next() ? call.next_integer() : Result<int64_t>(size));
  if (begin < 0 || begin > end || end > size) return call.evaluator().error("index out of range");
  const auto offset = static_cast<size_t>(begin);
  const auto count = static_cast<size_t>(end - begin);
  if (value.kind == Kind::kString)
    return string_value(value.text.substr(offset, count), value.is_untrusted);
  const auto part = value.members().subspan(offset, count);
  return collection(Kind::kList, std::vector<Member>(part.begin(), part.end()));
}

// `print` separates two arguments only if neither is a string; `println` always does.
Result<Value> print_arguments(bool is_line, Call& call) {
  std::string out;
  for (bool is_first = true, follows_string = false; call.has_next(); is_first = false) {
    ES_TRY(const Value value, call.next());
    const bool is_string = value.kind == Kind::kString;
    const bool has_space = !is_first && (is_line || !(is_string || follows_string));
    ES_CHECK(call.evaluator().append(out, (has_space ? " " : "") + to_text(value)));
    follows_string = is_string;
  }
  if (is_line) ES_CHECK(call.evaluator().append(out, "\n"));
  return string_value(std::move(out));
}

struct Builtin {
  std::string_view name;
  Result<Value> (*function)(Call& call);
};

constexpr Builtin kBuiltins[] = {
    {"and", [](Call& call) { return first_that_is(false, call); }},
    {"or", [](Call& call) { return first_that_is(true, call); }},
    {"not", negation},
    {"eq", equals_any},
    {"ne", comparison<true, false, true>},
    {"lt", comparison<true, false, false>},
    {"le", comparison<true, true, false>},
    {"gt", comparison<false, false, true>},
    {"ge", comparison<false, true, true>},
    {"len", length},
    {"index", element},
    {"slice", slice},
    {"print", [](Call& call) { return print_arguments(false, call); }},
    {"println", [](Call& call) { return print_arguments(true, call); }},
    {"printf", print_formatted},
};

}  // namespace

Function builtin_function(std::string_view name) {
  for (const Builtin& builtin : kBuiltins) {
    if (builtin.name == name) return builtin.function;
  }
  return {};
}

}  // namespace es::text_template
