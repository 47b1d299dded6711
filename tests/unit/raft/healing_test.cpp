// A member that lost acknowledged entries: how the leader treats it, and how the loss is reported.

#include "core/raft/raft.h"
#include "doctest/doctest.h"
#include "tests/unit/raft/one_node.h"

namespace es::raft {

namespace {

Raft started(PeerId id) {
  Options options;
  options.id = id;
  options.seed = id;
  Restored restored;
  restored.snapshot.meta.config.voters = {1, 2, 3};
  return std::move(Raft::start(options, restored)).value();
}

// A leader of term 1. Nodes 2 and 3 acknowledged entries 1 to 3.
Raft leader_of_three() {
  Raft raft = started(1);
  raft.campaign();
  drain_output(raft);
  raft.step({2, 1, 1, PreVoteReply{}});
  drain_output(raft);
  raft.step({2, 1, 1, VoteReply{}});
  REQUIRE(raft.role() == Role::kLeader);
  REQUIRE(raft.propose("a").ok());
  REQUIRE(raft.propose("b").ok());
  drain_output(raft);
  for (const PeerId peer : {2, 3}) raft.step({peer, 1, 1, AppendReply{.index = 3}});
  drain_output(raft);
  REQUIRE(raft.commit_index() == 3);
  return raft;
}

}  // namespace

TEST_CASE("a leader does not count a member that lost entries, and reports it once") {
  Raft raft = leader_of_three();
  // An older copy of the disk: its log is longer than what it acknowledged, but different.
  const HeartbeatReply lost{.last_index = 9, .healing = true, .lost_index = 3};
  raft.step({3, 1, 1, lost});
  Output output = drain_output(raft);
  CHECK(output.lost == std::vector<LostEntries>{{3, 3, 9}});
  CHECK(raft.progress(3)->match == 0);
  CHECK_FALSE(raft.progress(3)->caught_up);
  raft.step({3, 1, 1, lost});
  CHECK(drain_output(raft).lost.empty());
  // The leader goes back to where the logs agree and continues from there.
  raft.step({3, 1, 1, AppendReply{true, 3, 1, 1, true}});
  output = drain_output(raft);
  REQUIRE(output.messages.size() == 1);
  const auto& append = std::get<Append>(output.messages[0].body);
  CHECK(append.prev_index == 1);
  CHECK(append.entries.size() == 2);
  raft.step({3, 1, 1, AppendReply{.index = 3}});
  drain_output(raft);
  CHECK(raft.progress(3)->match == 3);
  CHECK(raft.progress(3)->state == ProgressState::kReplicate);
}

TEST_CASE("after a rejection of acknowledged entries the leader sends one heartbeat per tick") {
  Raft raft = leader_of_three();
  for (int i = 0; i < 5; ++i) raft.step({3, 1, 1, AppendReply{.reject = true, .index = 3}});
  const Output output = drain_output(raft);
  REQUIRE(output.messages.size() == 1);
  const auto& heartbeat = std::get<Heartbeat>(output.messages[0].body);
  CHECK(heartbeat.acknowledged_index == 3);
  CHECK(heartbeat.acknowledged_term == 1);
  CHECK(raft.progress(3)->match == 3);
}

TEST_CASE("a member that lost entries reports it until it has healed, even after a restart") {
  Raft raft = started(3);
  const Heartbeat heartbeat{.commit = 2, .acknowledged_index = 2, .acknowledged_term = 1};
  raft.step({1, 3, 1, heartbeat});
  CHECK(raft.is_healing());
  CHECK(drain_output(raft).lost == std::vector<LostEntries>{{3, 2, 0}});
  raft.step({1, 3, 1, heartbeat});
  CHECK(drain_output(raft).lost.empty());
  raft.campaign();
  CHECK(raft.role() == Role::kFollower);

  Options options;
  options.id = 3;
  Restored restored;
  restored.snapshot.meta.config.voters = {1, 2, 3};
  restored.hard_state = raft.hard_state();
  Raft again = std::move(Raft::start(options, restored)).value();
  CHECK(drain_output(again).lost == std::vector<LostEntries>{{3, 2, 0}});
  again.step(
      {1, 3, 1, Append{0, 0, 2, {{1, 1, EntryType::kNoop, ""}, {2, 1, EntryType::kData, "a"}}}});
  const Output output = drain_output(again);
  CHECK(output.healed);
  CHECK_FALSE(again.is_healing());
  CHECK(again.commit_index() == 2);
}

}  // namespace es::raft
