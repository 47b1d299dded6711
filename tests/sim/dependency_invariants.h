#pragma once
// DependencyInvariants: with or without a leader, a board starts no container while it has a task
// of a required dependency, unless a container of that service has been started somewhere. A service
// that has started before waits only until a deadline (docs/decisions/0049).

#include <map>
#include <set>
#include <string>

#include "tests/sim/board.h"

namespace es::sim {

class DependencyInvariants {
 public:
  // Call it after each step of `board`. Returns the violation; empty: none.
  std::string check(Board& board, Instant now);

 private:
  std::map<TaskId, Instant> deadlines_;  // the agent forgets one when the task starts
  std::set<TaskId> started_tasks_;
  std::set<std::string> started_services_;
};

}  // namespace es::sim
