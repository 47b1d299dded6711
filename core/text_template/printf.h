#pragma once
// The template function printf, a part of Go's fmt.Sprintf.

#include "core/text_template/dialect.h"

namespace es::text_template {

// Knows the verbs v, s, q, t, d, o, x, X, e, f and g, the flags "-+ 0", and a width and precision
// below 1000. Errors: kInvalid, also where Go would print a note such as "%!d(string=a)".
Result<Value> print_formatted(Call& call);

}  // namespace es::text_template
