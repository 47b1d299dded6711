#pragma once
// Executes templates in the language of Go's text/template (https://pkg.go.dev/text/template),
// without define, template, block, break and continue. There is no syntax tree: actions are
// computed while they are read, so memory does not grow with the template, and the leftmost error
// is the one that is reported.

#include <string>
#include <string_view>

#include "core/text_template/dialect.h"

namespace es::text_template {

// Returns the output of the template `text` for `data`. Errors: kInvalid, which quotes the action;
// those of the dialect and its functions.
Result<std::string> execute(const Dialect& dialect, std::string_view text, const Value& data);

// Finds the errors that do not depend on the data. Reads no field, and calls no function. Errors:
// kInvalid.
Status check_syntax(const Dialect& dialect, std::string_view text);

}  // namespace es::text_template
