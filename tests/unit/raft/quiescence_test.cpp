// When a group quiesces, and what unquiesces it.

#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "core/raft/raft.h"
#include "doctest/doctest.h"
#include "tests/unit/raft/one_node.h"

namespace es::raft {
namespace {

// Three members that allow quiescence. Member 1 leads. Messages arrive at once, unless an end is
// cut off.
struct Trio {
  Trio() {
    for (const PeerId id : {1, 2, 3}) {
      members.push_back(Raft::start(options_of(id), initial_state({1, 2, 3})).value());
      members.back().allow_quiescence(true);
    }
    at(1).campaign();
    deliver();
  }

  Raft& at(PeerId id) { return members[static_cast<size_t>(id - 1)]; }
  void deliver() {
    for (size_t before = SIZE_MAX; std::exchange(before, sent) != sent;) {
      for (Raft& member : members) {
        for (const Message& message : drain_output(member).messages) {
          ++sent;
          if (!cut.contains(message.from) && !cut.contains(message.to))
            at(message.to).step(message);
        }
      }
    }
  }
  void tick(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      for (Raft& member : members) member.tick();
      deliver();
    }
  }
  int quiescent_count() {
    return at(1).is_quiescent() + at(2).is_quiescent() + at(3).is_quiescent();
  }
  void quiesce() {
    tick(2 * Options{}.heartbeats_before_quiescence);
    REQUIRE(quiescent_count() == 3);
  }

  std::vector<Raft> members;
  std::set<PeerId> cut;
  size_t sent = 0;
};

}  // namespace

TEST_CASE("a quiescent leader sends one message per follower and tick, and gets no reply") {
  Trio trio;
  trio.quiesce();
  trio.sent = 0;
  trio.tick(100);
  CHECK(trio.sent == 200);
  CHECK(trio.quiescent_count() == 3);
  CHECK(trio.at(1).progress(2)->recent_active);
}

TEST_CASE("a group does not quiesce if one member does not allow it, or does not reply") {
  for (const PeerId id : {1, 2}) {
    Trio trio;
    trio.at(id).allow_quiescence(false);
    trio.tick(100);
    CHECK(trio.quiescent_count() == 0);
  }
  Trio trio;
  trio.cut = {3};
  trio.tick(100);
  CHECK(trio.quiescent_count() == 0);
}

TEST_CASE("an input to one member unquiesces all, and they quiesce again with the same leader") {
  const std::pair<const char*, std::function<void(Trio&)>> inputs[] = {
      {"a write", [](Trio& trio) { CHECK(trio.at(1).propose("x").ok()); }},
      {"a read on the leader", [](Trio& trio) { CHECK(trio.at(1).read(1).ok()); }},
      {"a read on a follower", [](Trio& trio) { CHECK(trio.at(2).read(1).ok()); }},
      {"the leader's owner", [](Trio& trio) { trio.at(1).allow_quiescence(false); }},
      {"a follower's owner", [](Trio& trio) { trio.at(2).allow_quiescence(false); }},
      {"an unreachable leader", [](Trio& trio) { trio.at(2).report_leader_unreachable(); }},
      {"a lost connection", [](Trio& trio) { trio.at(1).peer_lost(2); }},
      {"a campaign", [](Trio& trio) { trio.at(2).campaign(); }},
  };
  for (const auto& input : inputs) {
    CAPTURE(doctest::String(input.first));
    Trio trio;
    trio.quiesce();
    const Term term = trio.at(1).term();
    input.second(trio);
    trio.deliver();
    CHECK(trio.quiescent_count() == 0);
    for (Raft& member : trio.members) member.allow_quiescence(true);
    trio.quiesce();
    CHECK(trio.at(1).term() == term);
  }
}

TEST_CASE("a quiescent follower whose leader is unreachable may campaign after two ticks") {
  Trio trio;
  trio.at(2).set_election_timeout(Options{}.election_ticks);
  trio.quiesce();
  trio.cut = {1};
  trio.at(2).report_leader_unreachable();
  trio.at(3).report_leader_unreachable();
  trio.tick(1);
  CHECK(trio.at(2).leader() == 1);
  trio.tick(2);
  CHECK(trio.at(2).role() == Role::kLeader);
}

TEST_CASE("a follower that gets heartbeats keeps its full timeout, whatever its owner reports") {
  Trio trio;
  trio.quiesce();
  trio.at(2).report_leader_unreachable();
  trio.deliver();
  trio.cut = {1};
  trio.at(2).report_leader_unreachable();
  trio.tick(Options{}.election_ticks - 1);
  CHECK(trio.at(2).leader() == 1);
}

TEST_CASE("after quiescence, a peer counts as active only when it has replied again") {
  Trio trio;
  trio.quiesce();
  trio.cut = {3};
  REQUIRE(trio.at(1).propose("x").ok());
  trio.deliver();
  CHECK(trio.at(1).progress(2)->recent_active);
  CHECK_FALSE(trio.at(1).progress(3)->recent_active);
}

TEST_CASE("quiescence ends by itself if the leader no longer announces it") {
  Trio trio;
  trio.quiesce();
  trio.cut = {1};
  trio.tick(3);
  CHECK(trio.quiescent_count() == 1);
  trio.tick(10 * Options{}.election_ticks);
  CHECK(trio.at(2).term() > trio.at(1).term());
}

TEST_CASE("the next announcement finds a follower that has lost its log") {
  Trio trio;
  trio.quiesce();
  trio.at(3) = Raft::start(options_of(3), {}).value();
  trio.tick(2);
  CHECK(trio.at(3).commit_index() == trio.at(1).commit_index());
}

TEST_CASE("an announcement that arrives after a newer entry is refused") {
  Trio trio;
  trio.quiesce();
  trio.at(1).tick();
  const Message late = drain_output(trio.at(1)).messages.front();
  REQUIRE(trio.at(1).propose("x").ok());
  trio.deliver();
  trio.at(late.to).step(late);
  CHECK(trio.quiescent_count() == 0);
}

}  // namespace es::raft
