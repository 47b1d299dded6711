#include "core/dns/stale_connections.h"

#include "doctest.h"

namespace es::dns {

namespace {

// Task N has the address N. At first, task 1 runs in slot 1 on the node that gets lost.
struct Outage {
  using Set = std::set<uint32_t>;
  const NodeId lost{{2, 1}};
  const NodeId other{{2, 2}};
  NameTable names;
  StaleConnections stale{names};
  Instant now{0};

  Outage() { put(1, lost, 1, true); }

  void put(uint32_t number, NodeId node, uint32_t slot, bool is_running) {
    const wire::Endpoint endpoint{TaskId{{4, number}},
                                  node,
                                  ServiceId{{3, 1}},
                                  slot,
                                  is_running,
                                  {NetworkAddress{NetworkId{{1, 1}}, number, 24}},
                                  {}};
    stale.update(now, names.update({endpoint}, {}));
  }
  void remove(uint32_t number) {
    stale.update(now, names.update({}, {wire::NetworkStateId{{4, number}}}));
  }
  void mark(NodeId node, bool is_lost) {
    names.mark_node(node, is_lost);
    stale.mark_node(now, node, is_lost);
  }
  // Returns all that becomes due in this time.
  StaleConnections::Addresses pass(Duration time) {
    StaleConnections::Addresses all;
    now = now + time;
    while (stale.deadline() <= now) {
      StaleConnections::Addresses due = stale.take_due(stale.deadline());
      all.lost.merge(due.lost);
      all.removed.merge(due.removed);
      all.unreplied.merge(due.unreplied);
    }
    return all;
  }
};

}  // namespace

TEST_CASE_FIXTURE(Outage, "connections end once, when the node has been lost for long enough") {
  CHECK(stale.deadline() == kNever);
  mark(lost, true);
  CHECK(pass(seconds(29)).lost.empty());
  mark(lost, true);
  CHECK(pass(seconds(1)).lost == Set{1});
  put(1, lost, 1, false);
  CHECK(pass(seconds(60)).lost.empty());
  CHECK(stale.deadline() == kNever);
  put(2, other, 1, true);
  CHECK(pass(seconds(1)).lost == Set{1});  // those that were opened since
}

TEST_CASE_FIXTURE(Outage, "unreplied connections end at once, if the lost task has ever run") {
  put(2, lost, 2, false);
  put(3, lost, 3, true);
  put(3, lost, 3, false);
  put(4, other, 4, true);
  mark(lost, true);
  mark(other, true);
  CHECK(stale.deadline() == now);
  CHECK(stale.take_due(now).unreplied == Set{1, 3, 4});  // one dump for both nodes
  CHECK(pass(seconds(1)).unreplied.empty());
}

TEST_CASE_FIXTURE(Outage,
                  "unreplied connections end again when the lost task gets an alternative") {
  put(2, other, 2, false);
  mark(lost, true);
  pass(seconds(1));
  put(2, other, 2, true);
  CHECK(pass(seconds(1)).unreplied == Set{1});
  put(2, other, 2, true);
  CHECK(pass(seconds(1)).unreplied.empty());
  mark(other, true);
  pass(seconds(1));
  mark(other, false);
  CHECK(pass(seconds(1)).unreplied == Set{1});
}

TEST_CASE_FIXTURE(Outage, "connections survive several short outages") {
  for (int i = 0; i < 3; ++i) {
    mark(lost, true);
    put(1, lost, 1, false);
    CHECK(pass(seconds(29)).lost.empty());
    mark(lost, false);
    put(1, lost, 1, true);
  }
  const StaleConnections::Addresses due = pass(seconds(60));
  CHECK(due.lost.empty());
  CHECK(due.removed.empty());
}

TEST_CASE_FIXTURE(Outage, "only a running task of the same slot is a replacement") {
  mark(lost, true);
  put(1, lost, 1, false);
  put(2, other, 1, false);
  put(3, other, 2, true);
  put(4, lost, 0, false);
  put(5, other, 0, true);
  CHECK(pass(seconds(1)).lost.empty());
  put(2, other, 1, true);
  CHECK(pass(seconds(1)).lost == Set{1});
  put(3, other, 2, false);
  CHECK(pass(seconds(1)).lost.empty());
}

TEST_CASE_FIXTURE(Outage, "a replaced task keeps its connections until its node is lost") {
  put(1, lost, 1, false);
  put(2, other, 1, true);
  CHECK(pass(seconds(60)).lost.empty());
  mark(lost, true);
  CHECK(pass(seconds(1)).lost == Set{1});
}

TEST_CASE_FIXTURE(Outage, "connections to a removed task end, unless its address is in use again") {
  put(2, other, 2, true);
  remove(1);
  remove(2);
  put(2, other, 2, true);
  CHECK(pass(seconds(1)).removed == Set{1});
  CHECK(stale.deadline() == kNever);
}

}  // namespace es::dns
