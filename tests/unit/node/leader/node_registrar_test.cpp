#include "core/node/leader/node_registrar.h"

#include "tests/unit/node/leader/lone_replica.h"

namespace es::node::lone {

TEST_CASE("registrar: descriptions above the rate limit wait, and the latest one is written") {
  LoneReplica alone;
  NodeRegistrar registrar(*alone.replica, alone.write_limit);
  const auto written_name = [&] {
    return alone.process(registrar).node(kWorker)->description.hostname;
  };
  wire::Register registration;
  for (int i = 0; i < kNodeWriteBurst + 2; ++i) {
    registration.description.hostname = "w" + std::to_string(i);
    registrar.register_node(kWorker, registration);
    CHECK((written_name() == registration.description.hostname) == (i < kNodeWriteBurst));
    alone.complete();
  }
  CHECK_FALSE(registrar.has_work(alone.now));
  alone.now = registrar.next_deadline();
  CHECK(registrar.has_work(alone.now));
  CHECK(written_name() == registration.description.hostname);
}

TEST_CASE("registrar: a manager gets a new Raft ID only if it has lost its present one") {
  for (const uint64_t lost : {0U, 1U, 7U}) {
    LoneReplica alone;
    NodeRegistrar registrar(*alone.replica, alone.write_limit);
    wire::Register registration;
    registration.lost_raft_id = lost;
    registrar.register_node(kSelf, registration);
    const state::Draft draft = alone.process(registrar);
    CHECK(draft.node(kSelf)->manager->raft_id == (lost == 1 ? 2 : 1));
    CHECK(draft.cluster()->next_raft_id == (lost == 1 ? 3 : 2));
  }
}

TEST_CASE("registrar: an unknown node is told that it was removed only after a confirmed batch") {
  LoneReplica alone;
  NodeRegistrar registrar(*alone.replica, alone.write_limit);
  for (const bool confirmed : {false, true}) {
    registrar.register_node(NodeId{{7, 7}}, {});
    CHECK(alone.process(registrar).empty());
    alone.complete(confirmed ? Status() : Status(invalid("refused")));
    CHECK(alone.take<Removed>().size() == (confirmed ? 1 : 0));
  }
}

TEST_CASE("registrar: a manager that leaves is demoted, and a node that never started is removed") {
  LoneReplica alone;
  NodeRegistrar registrar(*alone.replica, alone.write_limit);
  CHECK_FALSE(registrar.leaving(kSelf, {}));
  CHECK(registrar.leaving(kWorker, {true}));
  state::Draft draft = alone.process(registrar);
  alone.in_step(
      [&](Step& step) { registrar.remove_never_started(step, draft, alone.liveness.states()); });
  CHECK(draft.node(kSelf)->spec.role == NodeRole::kWorker);
  CHECK(draft.node(kWorker).get() == nullptr);
}

}  // namespace es::node::lone
