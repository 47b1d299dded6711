#pragma once
// ES_ASSERT: stops the process if an invariant is broken, because a bug must not write to the log
// of a cluster. It is also active in release builds.

namespace es {

// Prints file, line and the failed expression to standard error and aborts.
[[noreturn]] void assert_failed(const char* expression, const char* file, int line);

}  // namespace es

#define ES_ASSERT(expression) \
  ((expression) ? static_cast<void>(0) : ::es::assert_failed(#expression, __FILE__, __LINE__))
