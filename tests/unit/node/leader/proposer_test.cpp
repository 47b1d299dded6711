#include "core/node/leader/proposer.h"

#include "tests/unit/node/leader/lone_replica.h"

namespace es::node::lone {

TEST_CASE(
    "proposer: a completion gets the result of its write, and a refusal delays the next batch") {
  for (const bool conflict : {false, true}) {
    CAPTURE(conflict);
    LoneReplica alone;
    Proposer proposer(*alone.replica);
    bool refused = false;
    alone.on_output = [&](Step& step, const ReplicaOutput& output) {
      refused = proposer.applied(step, output) || refused;
      proposer.advance(step, WallTime{77});
    };
    es::Node node = *alone.replica->tables().node(kWorker);
    node.spec.name = "renamed";
    if (conflict) alone.write_before_it("first");
    std::vector<bool> results;
    const auto done = [&](Step&, const Status& written) { results.push_back(written.ok()); };
    proposer.begin({node}, {Completion{{object_id(kWorker)}, done}});
    alone.pump();
    CHECK(results.empty());  // not on disk yet
    CHECK_FALSE(proposer.can_begin());

    alone.complete_writes();
    REQUIRE(results.size() == 1);
    CHECK(results.front() != conflict);
    CHECK(refused == conflict);
    CHECK(proposer.can_begin() != conflict);
    if (!conflict) CHECK(alone.replica->tables().node(kWorker)->meta.updated_at == WallTime{77});
    proposer.tick(alone.now + kRefusalDelay);
    CHECK(proposer.can_begin());
  }
}

TEST_CASE("proposer: a result that needs no write waits for Raft's confirmation") {
  LoneReplica alone;
  Proposer proposer(*alone.replica);
  proposer.begin({}, {});
  CHECK(proposer.can_begin());
  int calls = 0;
  proposer.begin({}, {Completion{{}, [&](Step&, const Status& result) { calls += result.ok(); }}});
  alone.in_step([&](Step& step) { proposer.advance(step, {}); });
  CHECK(calls == 0);
  alone.on_output = [&](Step& step, const ReplicaOutput& output) {
    proposer.applied(step, output);
  };
  alone.complete_writes();
  CHECK(calls == 1);
  CHECK(proposer.can_begin());
}

}  // namespace es::node::lone
