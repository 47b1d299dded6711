#pragma once
// RaftScenario: the raft grammar of docs/internals/formats/scenarios.md, one method for each
// command. raft_setup.cpp has the commands that begin a scenario, raft_scenario.cpp the actions,
// and raft_expect.cpp the checks. The grammar also has:
//
//   expect-reply … count=K    exactly K such messages are pending; count=0: none
//   disk N lie                the next crash loses what N's disk reports as durable from now on,
//                             except votes and terms; `disk N confess` ends this
//   crash N keep=all          the pending writes are on the medium, but were not reported as done
//   expect N healing=yes|no   N lost entries that it may have acknowledged, and casts no vote
//   expect N progress.M=I     leader N relies on M's copy of all entries up to I

#include "tests/scenario/line.h"
#include "tests/scenario/raft_world.h"

namespace es::scenario {

class RaftScenario {
 public:
  Status run(Line& line);

 private:
  Status nodes(Line& line);
  Status state(Line& line);
  Status timeout(Line& line);
  Status campaign(Line& line);
  Status tick(Line& line);
  Status propose(Line& line);
  Status read(Line& line);
  Status change(Line& line);
  Status transfer(Line& line);
  Status deliver(Line& line);
  Status drop(Line& line);
  Status duplicate(Line& line);
  Status cut(Line& line);
  Status heal(Line& line);
  Status disk(Line& line);
  Status crash(Line& line);
  Status restart(Line& line);
  Status corrupt(Line& line);
  Status compact(Line& line);
  Status stabilize(Line& line);
  Status message(Line& line);

  Status expect(Line& line);
  Status expect_config(Line& line);
  Status expect_read(Line& line);
  Status expect_leader(Line& line);
  Status expect_reply(Line& line);
  Status expect_safe(Line& line);

  RaftWorld world_;
};

}  // namespace es::scenario
