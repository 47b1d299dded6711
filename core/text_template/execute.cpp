#include "core/text_template/execute.h"

#include "core/text_template/evaluator.h"

namespace es::text_template {

namespace {

std::string with_escapes_expanded(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_escape = text.substr(i, 2) == "\\t" || text.substr(i, 2) == "\\n";
    out.push_back(is_escape ? (text[++i] == 't' ? '\t' : '\n') : text[i]);
  }
  return out;
}

// Executes the control structures, and collects the output.
class Interpreter {
 public:
  Interpreter(const Dialect& dialect, std::string_view text, const Value& root)
      : options_(dialect.options), evaluator_(dialect, text, root) {}

  Result<std::string> run(Scope scope) {
    ES_TRY(const Terminator terminator, sequence(scope));
    if (terminator != Terminator::kEndOfText) return evaluator_.error("no block has begun");
    return std::move(out_);
  }

 private:
  // What ends a sequence of texts and actions. The "}}" after `else` is not read yet.
  enum class Terminator { kEndOfText, kEnd, kElse };

  // The content of an action after its keyword: "$i, $v := .List".
  struct Clause {
    std::vector<std::string_view> variables;
    bool declares = false;  // ":=", not "="
    Value value;
  };

  Result<Terminator> sequence(Scope scope);
  Result<Terminator> block(Scope scope);
  Result<Clause> clause(Scope scope, size_t max_variables);
  Status bind(const Clause& read, size_t index, const Value& value, Scope scope);
  Status print(Scope scope);
  Status conditional(Scope scope, bool sets_dot);
  Status range(Scope scope);
  Status else_block(Scope scope);
  Status close_action() {
    return scanner().close_action() ? Status() : evaluator_.error("expected }}");
  }
  Scanner& scanner() { return evaluator_.scanner(); }

  const Options& options_;
  Evaluator evaluator_;
  std::string out_;
  size_t loop_bytes_ = 0;
};

Result<Interpreter::Terminator> Interpreter::sequence(Scope scope) {
  while (true) {
    ES_TRY(const std::string_view text, scanner().open_action());
    if (!scope.is_skipped) {
      ES_CHECK(options_.expands_escapes ? evaluator_.append(out_, with_escapes_expanded(text))
                                        : evaluator_.append(out_, text));
    }
    if (!scanner().is_in_action()) return Terminator::kEndOfText;
    const auto is = [this](std::string_view keyword) {
      return !options_.is_restricted && scanner().take_word(keyword);
    };
    if (is("else")) return Terminator::kElse;
    if (is("end")) {
      ES_CHECK(close_action());
      return Terminator::kEnd;
    }
    const size_t variables = evaluator_.variable_count();
    if (const bool is_with = is("with"); is_with || is("if")) {
      ES_CHECK(conditional(scope, is_with));
      evaluator_.keep_variables(variables);
    } else if (is("range")) {
      ES_CHECK(range(scope));
    } else if (!options_.is_restricted && scanner().take_comment()) {
      ES_CHECK(close_action());
    } else {
      ES_CHECK(print(scope));
    }
  }
}

// Executes a branch, or the body of a loop, up to its `else` or `end`.
Result<Interpreter::Terminator> Interpreter::block(Scope scope) {
  if (scope.depth++ == options_.max_depth) return evaluator_.error("blocks are nested too deeply");
  const Scanner start = scanner();
  const size_t variables = evaluator_.variable_count();
  ES_TRY(const Terminator terminator, sequence(scope));
  evaluator_.keep_variables(variables);
  if (terminator == Terminator::kEndOfText) return invalid(start.action() + " has no {{end}}");
  return terminator;
}

// Reads the rest of the action.
Result<Interpreter::Clause> Interpreter::clause(Scope scope, size_t max_variables) {
  Clause read;
  const Scanner start = scanner();
  while (!options_.is_restricted && read.variables.size() < max_variables &&
         (read.variables.empty() || scanner().take(",")) && scanner().take("$")) {
    read.variables.push_back(scanner().take_name());
  }
  read.declares = scanner().take(":=");
  if (read.variables.empty() || !(read.declares || scanner().take("="))) {
    read.variables.clear();
    scanner() = start;
  }
  ES_TRY(read.value, evaluator_.pipeline(scope));
  ES_CHECK(close_action());
  return read;
}

Status Interpreter::print(Scope scope) {
  ES_TRY(const Clause read, clause(scope, 1));
  if (read.variables.empty() && !scope.is_skipped)
    return evaluator_.append(out_,
                             read.value.kind == Kind::kNil ? "<no value>" : to_text(read.value));
  return bind(read, 0, read.value, scope);
}

// `if` or `with`, with all its branches.
Status Interpreter::conditional(Scope scope, bool sets_dot) {
  do {
    ES_TRY(const Clause read, clause(scope, 1));
    ES_CHECK(bind(read, 0, read.value, scope));
    const bool is_taken = read.value.is_true() && !scope.is_skipped;
    ES_TRY(const Terminator terminator,
           block({sets_dot ? &read.value : scope.dot, !is_taken, scope.depth}));
    if (terminator == Terminator::kEnd) return {};
    scope.is_skipped |= is_taken;
    sets_dot = scanner().take_word("with");
  } while (sets_dot || scanner().take_word("if"));
  return else_block(scope);
}

Status Interpreter::range(Scope scope) {
  ES_TRY(const Clause read, clause(scope, 2));
  if (!scope.is_skipped && read.value.kind != Kind::kNil && !read.value.shared_members)
    return evaluator_.error("expected a list or a map");
  const std::vector<const Member*> members = sorted_members(read.value);
  const Scanner body = scanner();
  const size_t variables = evaluator_.variable_count();
  const Member none;
  Terminator terminator = Terminator::kEnd;
  // Without elements, the body is read once to find its end.
  for (size_t i = 0; i == 0 || i < members.size(); ++i) {
    const Member& member = members.empty() ? none : *members[i];
    const Scope inner{&member.value, scope.is_skipped || members.empty(), scope.depth};
    scanner() = body;
    evaluator_.keep_variables(variables);
    const bool has_key = read.variables.size() == 2;
    if (has_key) {
      ES_CHECK(bind(read, 0,
                    read.value.kind == Kind::kMap ? string_value(member.key, true)
                                                  : integer_value(static_cast<int64_t>(i)),
                    inner));
    }
    ES_CHECK(bind(read, has_key ? 1 : 0, member.value, inner));
    ES_TRY(terminator, block(inner));
    loop_bytes_ += body.remaining_bytes() - scanner().remaining_bytes();
    if (loop_bytes_ > options_.max_loop_bytes)
      return invalid(body.action() + " has too many iterations");
  }
  scope.is_skipped |= !members.empty();
  if (terminator == Terminator::kElse) ES_CHECK(else_block(scope));
  evaluator_.keep_variables(variables);
  return {};
}

Status Interpreter::else_block(Scope scope) {
  ES_CHECK(close_action());
  ES_TRY(const Terminator terminator, block(scope));
  return terminator == Terminator::kEnd ? Status() : evaluator_.error("expected {{end}}");
}

// Sets the variable with this index, if the clause has one.
Status Interpreter::bind(const Clause& read, size_t index, const Value& value, Scope scope) {
  if (index >= read.variables.size() || (scope.is_skipped && !read.declares)) return {};
  return evaluator_.set_variable(read.variables[index], value, read.declares);
}

}  // namespace

Result<std::string> execute(const Dialect& dialect, std::string_view text, const Value& data) {
  return Interpreter(dialect, text, data).run({&data});
}

Status check_syntax(const Dialect& dialect, std::string_view text) {
  const Value nil;
  ES_CHECK(Interpreter(dialect, text, nil).run({&nil, true}));
  return {};
}

}  // namespace es::text_template
