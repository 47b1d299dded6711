#pragma once
// The templates of --format and of alerts: Go's language with Docker's functions, over JSON documents
// (docs/guide/reference/formatting.md). Strings from a document pass through one_line() before they
// are printed.

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "services/shared/json/json_fwd.h"

namespace es::json {

enum class FormatInput {
  kDocument,  // a missing field is nil, because the daemon omits empty ones
  kRow,       // of a list; a missing field is an error
  kHeader,    // a row with the headers of a table, which functions leave unchanged
  kMessage,   // as kRow, but strings keep their newlines, and the template has no escapes
};

// Returns the output, without a newline of its own at the end. Errors: kInvalid; kNotFound for a
// field that a row does not have.
Result<std::string> render_format(std::string_view format, const json::Json& document,
                                  FormatInput input);

// Finds the errors that do not depend on the document. Errors: kInvalid.
Status check_format(std::string_view format);

}  // namespace es::json
