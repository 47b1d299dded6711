#pragma once
// The pump copies bytes in several directions at once, for `exec`, `port-forward` and `dial-stdio`.
// It never blocks on a socket, whose other side may not read until its own output has been read.

#include <functional>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace es::client {

// One direction of the pump.
struct Flow {
  int from = -1;  // -1: the flow has ended
  // The socket that gets the bytes. Its sending side is shut down at the end of the flow.
  int to = -1;
  // Gets the bytes instead, if there is no such socket. The end of this flow ends the pump.
  std::function<Status(std::string_view)> consume = {};
};

// Returns when all flows have ended, when a flow with `consume` has ended, when a connection is
// reset, or when `output`, a descriptor, has lost its reader. Errors: those of `consume`; kIo.
Status pump(const std::vector<Flow>& flows, int output = -1);

}  // namespace es::client
