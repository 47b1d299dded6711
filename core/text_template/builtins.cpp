#include "core/text_template/builtins.h"

#include <compare>

#include "core/text_template/evaluator.h"
#include "core/text_template/printf.h"

namespace es::text_template {

namespace {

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
