#pragma once
// DeviceInvariants: a serial device has one user unless both share it, and a slot with a plain path
// never runs on a second node while its placement stays. They are checked on the containers that
// really start, not on the bindings in the tables.

#include <map>
#include <string>

#include "tests/sim/board.h"

namespace es::sim {

class DeviceInvariants {
 public:
  // Call it after each step of `board`. Returns the violation; empty: none.
  std::string check(Board& board);

 private:
  struct Run {
    std::string board;  // A new card is a new node, but the wires stay.
    std::vector<std::string> constraints;
  };
  std::map<std::pair<ServiceId, uint64_t>, Run> last_runs_;  // by slot
};

}  // namespace es::sim
