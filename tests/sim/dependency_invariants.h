#pragma once
// DependencyInvariants: with or without a leader, a board starts no container while it has a task
// of a required dependency, unless a container of that service has been started somewhere. A service
// that has started before waits only until a deadline
// (docs/internals/design/releases.md#dependencies), and not for the step of a release that is under
// way.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/board.h"

namespace es::sim {

class DependencyInvariants {
 public:
  // Call it after each step of `board`. Returns the violation; empty: none.
  std::string check(Board& board, const std::vector<state::Event>& events, Instant now);

 private:
  void note_releases(const Board& board, const std::vector<state::Event>& events);

  std::map<TaskId, Instant> deadlines_;  // the agent forgets one when the task starts
  std::set<TaskId> started_tasks_;
  std::set<std::string> started_services_;
  std::set<std::string> services_in_release_;
};

}  // namespace es::sim
