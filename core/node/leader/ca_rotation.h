#pragma once
// Replaces the cluster's CA in three steps, so that any two nodes always accept each other:
//
//   nodes trust    certificates are signed by
//   old and new    old
//   new and old    new
//   new            new
//
// A node learns of a step from its session, renews its certificate, gets the new trust bundle with
// it, and reports when that is on its disk. The next step begins when all nodes have done so, also
// those that are down.

#include "core/state/draft.h"

namespace es::node {

// Takes the next step if it is due.
void advance_rotation(state::Draft& draft);

}  // namespace es::node
