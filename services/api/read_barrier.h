#pragma once
// Waits until a request may read this manager's tables. A GET request may accept the local copy
// when no leader confirms it, with the directives of RFC 9111 §5.2.1:
//   Cache-Control: max-stale        waits for at most kStaleReadTimeout
//   Cache-Control: only-if-cached   does not wait
// The response then has the header Age: a lower bound of the copy's age, in seconds.

#include "services/api/call.h"

namespace es::api {

// Must cover an election, so that the failure of one manager seldom causes a stale read, and stay
// below the 2 s by which a silent board may delay a command.
constexpr Duration kStaleReadTimeout = milliseconds(1'600);

// Calls `done` once. Errors: those of ClusterBackend::barrier().
void await_tables(const CallPtr& call, Done<void> done);

}  // namespace es::api
