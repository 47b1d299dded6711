#pragma once
// Dialect: what a use of templates decides for itself: its syntax, limits, fields, functions, and
// the wording of errors.

#include <functional>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "core/text_template/scanner.h"
#include "core/text_template/value.h"

namespace es::text_template {

class Call;

// Reads its arguments from `call`. An error ends the template, and is returned unchanged.
using Function = std::function<Result<Value>(Call& call)>;

struct Options {
  // Allows only fields, strings, calls of functions, parentheses and trimming. Then each byte is
  // read once, which makes templates from untrusted users safe.
  bool is_restricted = false;
  bool expands_escapes = false;  // \t and \n outside of actions become a tab and a newline
  int max_depth = 0;             // of parentheses and blocks together; bounds the recursion
  size_t max_bytes = 0;          // of the output, and of each computed string
  size_t max_loop_bytes = 0;     // of the bodies of `range`, summed over all iterations
};

class Dialect {
 public:
  explicit Dialect(Options chosen) : options(chosen) {}
  virtual ~Dialect() = default;

  // Returns the value at `path` in `object`. The path is "." or has the form ".A.B". `at` has the
  // current action, for messages.
  virtual Result<Value> field(const Value& object, std::string_view path,
                              const Scanner& at) const = 0;
  // Returns an empty function if there is none with this name.
  virtual Function function(std::string_view name) const = 0;

  // The error for an invalid `action`, such as "{{len 3}}".
  virtual Error action_error(const std::string& action, const std::string& reason) const {
    return invalid(action + ": " + reason);
  }
  // The error for exceeding Options::max_bytes.
  virtual Error size_error() const {
    return invalid("the result would have more than " + std::to_string(options.max_bytes) +
                   " bytes");
  }

  const Options options;
};

}  // namespace es::text_template
