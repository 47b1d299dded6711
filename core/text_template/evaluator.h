#pragma once
// Evaluator: reads and computes the pipelines in actions. Call: what a function sees of it.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/text_template/dialect.h"
#include "core/text_template/scanner.h"

namespace es::text_template {

struct Scope {
  const Value* dot = nullptr;  // the value of "."
  // In a branch that is not taken, only the syntax is checked, and all values are nil.
  bool is_skipped = false;
  int depth = 0;  // enclosing parentheses and blocks
};

// All errors are kInvalid, or those of the dialect and its functions.
class Evaluator {
 public:
  // `dialect` and `text` outlive the evaluator. `root` is the value of "$".
  Evaluator(const Dialect& dialect, std::string_view text, const Value& root);

  // Reads commands that are separated by '|'.
  Result<Value> pipeline(Scope scope);
  // Reads a literal, a field, a variable, or a pipeline in parentheses.
  Result<Value> operand(Scope scope);

  // Declares a variable, or else assigns to the innermost one. `name` is without the '$'.
  Status set_variable(std::string_view name, Value value, bool declares);
  size_t variable_count() const { return variables_.size(); }
  // Ends the scope of all variables but the first `count`.
  void keep_variables(size_t count) { variables_.resize(count); }

  // Appends `text` to `out`, unless the result would exceed Options::max_bytes.
  Status append(std::string& out, std::string_view text) const;
  // Returns the error for the current action.
  Error error(const std::string& reason) const;
  Scanner& scanner() { return scanner_; }

 private:
  Result<Value> command(Scope scope, std::optional<Value> piped);
  Result<Value> parenthesized(Scope scope);
  Result<Value> select(const Value& object, std::string_view path, Scope scope) const;
  Result<Value> quoted();
  Result<Value> constant();
  Result<Value*> variable(std::string_view name);

  const Dialect& dialect_;
  Scanner scanner_;
  std::vector<Member> variables_;  // the innermost is last
};

// The arguments of a function. Each is computed when the function asks for it, so a function never
// holds more than it needs. Arguments that it leaves unread are an error.
class Call {
 public:
  // `piped`, the result of the command before '|', is the last argument.
  Call(Evaluator& evaluator, Scope scope, std::optional<Value> piped)
      : evaluator_(evaluator), scope_(scope), piped_(std::move(piped)) {}

  bool has_next() const { return piped_ || evaluator_.scanner().has_operand(); }
  // Errors: those of the argument; kInvalid if there is none.
  Result<Value> next();
  // Errors: those of next(); kInvalid for a value of another kind. Nil, which stands for an omitted
  // field, is "" or 0.
  Result<Value> next_string();
  Result<int64_t> next_integer();
  // Reads the remaining arguments without computing them. Errors: kInvalid (their syntax).
  Status skip_rest();

  Evaluator& evaluator() const { return evaluator_; }

 private:
  Evaluator& evaluator_;
  Scope scope_;
  std::optional<Value> piped_;
};

}  // namespace es::text_template
