#include "core/text_template/evaluator.h"

#include <utility>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/base/utf8.h"

namespace es::text_template {

namespace {

// Variables in scope. Each can hold a string of Options::max_bytes.
constexpr size_t kMaxVariables = 64;

// "12", "0x1f", "017", "1.5". Pre: `word` has no sign.
std::optional<Value> parse_number(std::string_view word, bool is_negative) {
  if (word.find('.') != word.npos) {
    const auto decimal = read_decimal(word, 18);
    if (!decimal || !decimal->rest.empty()) return std::nullopt;
    const double number =
        static_cast<double>(decimal->whole) +
        static_cast<double>(decimal->fraction) / static_cast<double>(decimal->scale);
    word = word.substr(0, word.find_last_not_of('0') + 1);
    if (word.ends_with('.')) word.remove_suffix(1);
    return Value{Kind::kFloat, 0, is_negative ? -number : number,
                 (is_negative ? "-" : "") + std::string(word)};
  }
  const int base = word.starts_with("0x") ? 16 : word.starts_with('0') ? 8 : 10;
  const auto integer = whole_number<int64_t>(word.substr(base == 16 ? 2 : 0), base);
  if (!integer) return std::nullopt;
  return integer_value(is_negative ? -*integer : *integer);
}

}  // namespace

Evaluator::Evaluator(const Dialect& dialect, std::string_view text, const Value& root)
    : dialect_(dialect), scanner_(text), variables_{Member{"", root}} {}

Result<Value> Evaluator::pipeline(Scope scope) {
  Result<Value> value = command(scope, std::nullopt);
  while (value.ok() && !dialect_.options.is_restricted && scanner_.take("|"))
    value = command(scope, std::move(*value));
  return value;
}

Result<Value> Evaluator::command(Scope scope, std::optional<Value> piped) {
  scanner_.skip_blanks();
  const Scanner start = scanner_;
  const std::string_view name = scanner_.take_name();
  const Function function = dialect_.function(name);
  if (!function) {
    scanner_ = start;
    ES_TRY(Value value, operand(scope));
    if (piped || scanner_.has_operand()) return error("only a function can have arguments");
    return value;
  }
  Call call(*this, scope, std::move(piped));
  if (scope.is_skipped) {
    ES_CHECK(call.skip_rest());
    return Value();
  }
  ES_TRY(Value result, function(call));
  if (call.has_next()) return error("too many arguments for " + std::string(name));
  return result;
}

Result<Value> Evaluator::operand(Scope scope) {
  scanner_.skip_blanks();
  const char first = scanner_.peek();
  if (first == '"' || first == '`') return quoted();
  if (first == '.') return select(*scope.dot, scanner_.take_name(), scope);
  if (scanner_.take("(")) return parenthesized(scope);
  if (dialect_.options.is_restricted || !scanner_.has_operand()) return error("missing value");
  if (first == '\'') return quoted();
  if (!scanner_.take("$")) return constant();
  const std::string_view chain = scanner_.take_name();
  const std::string_view name = chain.substr(0, chain.find('.'));
  ES_TRY(const Value* const value, variable(name));
  return select(*value, chain.substr(name.size()), scope);
}

Result<Value> Evaluator::parenthesized(Scope scope) {
  if (scope.depth++ == dialect_.options.max_depth)
    return invalid(scanner_.action() + " has more than " +
                   std::to_string(dialect_.options.max_depth) + " parentheses inside each other");
  ES_TRY(Value value, pipeline(scope));
  if (!scanner_.take(")")) return error("missing )");
  if (dialect_.options.is_restricted || scanner_.peek() != '.') return value;
  return select(value, scanner_.take_name(), scope);
}

Result<Value> Evaluator::select(const Value& object, std::string_view path, Scope scope) const {
  if (path.find("..") != path.npos || (path.size() > 1 && path.ends_with('.')))
    return error("missing field name");
  if (scope.is_skipped) return Value();
  if (path.empty()) return object;
  return dialect_.field(object, path, scanner_);
}

Result<Value> Evaluator::quoted() {
  const bool is_character = scanner_.peek() == '\'';
  ES_TRY(auto text, scanner_.take_quoted(!dialect_.options.is_restricted));
  if (!text) return error("invalid escape sequence");
  if (!is_character) return string_value(std::move(*text));
  if (text->empty() || first_code_point(*text).size != text->size())
    return error("a string needs double quotes");
  return integer_value(first_code_point(*text).value);
}

Result<Value> Evaluator::constant() {
  if (scanner_.take_word("nil")) return Value();
  if (scanner_.take_word("true")) return bool_value(true);
  if (scanner_.take_word("false")) return bool_value(false);
  const bool is_negative = scanner_.take("-");
  const std::string_view word = scanner_.take_name();
  if (auto number = parse_number(word, is_negative)) return std::move(*number);
  if (word.empty() || is_negative) return error("unexpected character");
  if (dialect_.function(word)) return error("a function as an argument needs parentheses");
  return error("unknown function or constant " + shortened(word));
}

Result<Value*> Evaluator::variable(std::string_view name) {
  for (size_t i = variables_.size(); i-- > 0;) {
    if (variables_[i].key == name) return &variables_[i].value;
  }
  return error("undefined variable $" + shortened(name));
}

Status Evaluator::set_variable(std::string_view name, Value value, bool declares) {
  if (declares && variables_.size() == kMaxVariables) return error("too many variables");
  if (declares) variables_.push_back({std::string(name), {}});
  ES_TRY(Value* const target, variable(name));
  *target = std::move(value);
  return {};
}

Status Evaluator::append(std::string& out, std::string_view text) const {
  if (out.size() + text.size() > dialect_.options.max_bytes) return dialect_.size_error();
  out += text;
  return {};
}

Error Evaluator::error(const std::string& reason) const {
  return dialect_.action_error(scanner_.action(), reason);
}

Result<Value> Call::next() {
  if (!piped_ || evaluator_.scanner().has_operand()) return evaluator_.operand(scope_);
  return *std::exchange(piped_, std::nullopt);
}

Result<Value> Call::next_string() {
  ES_TRY(Value value, next());
  if (value.kind == Kind::kNil) return string_value("");
  if (value.kind != Kind::kString) return evaluator_.error("expected a string");
  return value;
}

Result<int64_t> Call::next_integer() {
  ES_TRY(const Value value, next());
  if (value.kind != Kind::kInteger && value.kind != Kind::kNil)
    return evaluator_.error("expected an integer");
  return value.integer;
}

Status Call::skip_rest() {
  scope_.is_skipped = true;
  while (has_next()) ES_CHECK(next());
  return {};
}

}  // namespace es::text_template
