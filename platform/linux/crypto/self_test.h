#pragma once
// Known-answer tests of the algorithms that use OpenSSL's assembler code. It selects that code by the
// processor, so no test on another machine covers it
// (docs/internals/design/code.md#speed-and-size).

#include "core/base/result.h"

namespace es::crypto {

// Takes microseconds. Errors: kCorrupt, which names the algorithm.
Status run_self_test();

}  // namespace es::crypto
