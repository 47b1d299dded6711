#include "core/base/assert.h"

#include <cstdio>
#include <cstdlib>

namespace es {

void assert_failed(const char* expression, const char* file, int line) {
  std::fprintf(stderr, "edgeswarm: %s:%d: assertion failed: %s\n", file, line, expression);
  std::abort();
}

}  // namespace es
