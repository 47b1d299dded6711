#pragma once
// VolumeInvariants: a slot never leaves its data, and never has two containers that write to it.
// They are checked on the volumes that containers really open, not on the bindings in the tables.

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/board.h"

namespace es::sim {

class VolumeInvariants {
 public:
  // Call it after each step of `board`, with the changes of its tables. Returns the violation;
  // empty: none.
  std::string check(Board& board, const std::vector<state::Event>& events);

 private:
  // The time of creation identifies a copy.
  struct Use {
    const Board* board = nullptr;
    WallTime copy;
  };

  std::string check_opening(const Board& board, const VolumeOpening& opening);

  std::map<std::pair<std::string, std::string>, Use> uses_;  // by slot and volume
  std::map<NodeId, const Board*> owners_;                    // also of nodes that were removed
  std::set<WallTime> released_;
  std::set<std::string> start_first_;  // names of services
};

}  // namespace es::sim
