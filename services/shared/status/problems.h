#pragma once
// Decides what is wrong with a cluster. It does no I/O, so both the command line and the daemon can
// use it.

#include "services/shared/schema/overview.h"

namespace es::status {

// Sets `is_healthy` and `problems` of an overview that has its readings. Errors come first. Among
// equals, the cluster's problems precede those of nodes and services, which they often cause.
void find_problems(schema::Overview& overview);

}  // namespace es::status
