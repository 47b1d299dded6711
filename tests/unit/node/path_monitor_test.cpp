#include "core/node/membership/path_monitor.h"

#include "tests/unit/node/node_parts.h"

namespace es::node {

namespace {

// A worker with a published port, and the path to its manager. Gossip has never heard of the latter.
struct PathBench {
  NodeParts parts;
  PathMonitor paths{parts.members};
  wire::PeerRecord peer{kManagerNode, "10.0.0.1"};

  explicit PathBench(bool answers_probes = true) {
    wire::PeerRecord self{kWorkerNode, "10.0.0.2", 0, true};
    self.paths.answers_probes = true;
    peer.paths.answers_probes = answers_probes;
    const wire::ServiceEntry web{ServiceId{{7, 7}}, "web", {}, {PublishedPort()}};
    paths.update(parts.step, {{self, peer, web}, {}});
  }

  // Runs the next probe, which takes a second. Returns the nodes in it.
  std::vector<NodeId> probe(PathState state) {
    REQUIRE(paths.next_deadline() != kNever);
    parts.step.now = std::max(parts.step.now, paths.next_deadline());
    paths.advance(parts.step);
    const std::vector<NodeId> nodes = parts.take<ProbePaths>().at(0).nodes;
    ProbedPaths result{{}, PathState::kUnknown, GatewayState::kSilent};
    for (const NodeId node : nodes) result.nodes.push_back({node, state});
    parts.wait(seconds(1));
    paths.probed(parts.step, result);
    return nodes;
  }
  void fail(PathState state) {
    for (int i = 0; i < kUnseenPathFailureThreshold; ++i) {
      CHECK(paths.report() == PathReport());
      probe(state);
    }
    CHECK(paths.advance(parts.step));
  }
};

}  // namespace

TEST_CASE("a working path is probed once, and a silent gateway is no failure") {
  PathBench bench;
  CHECK(bench.probe(PathState::kWorks).size() == 1);
  CHECK_FALSE(bench.paths.advance(bench.parts.step));
  CHECK(bench.paths.next_deadline() == kNever);
}

TEST_CASE("a large cluster probes 8 paths in 2 s, but repeats a failed probe at once") {
  PathBench bench;
  for (uint64_t i = 1; i < 40; ++i) {
    wire::PeerRecord other = bench.peer;
    other.id = NodeId{{99, i}};
    bench.paths.update(bench.parts.step, {{other}, {}});
  }
  std::set<NodeId> seen;
  const Instant began_at = bench.paths.next_deadline();
  for (int i = 0; i < 4; ++i) {
    CHECK(bench.paths.next_deadline() == began_at + seconds(2 * i));
    for (const NodeId node : bench.probe(PathState::kWorks)) CHECK(seen.insert(node).second);
  }
  for (const NodeId node : bench.probe(PathState::kDead)) CHECK(seen.insert(node).second);
  CHECK(seen.size() == 40);
  CHECK(bench.paths.next_deadline() <= bench.parts.step.now);
  CHECK(bench.probe(PathState::kWorks).size() == 16);
}

TEST_CASE("a node that does not answer probes is not probed") {
  PathBench bench(false);
  CHECK(bench.probe(PathState::kDead).empty());
  CHECK(bench.paths.next_deadline() == kNever);
}

TEST_CASE("a dead path is avoided, and probed with backoff until it works") {
  PathBench bench;
  bench.fail(PathState::kDead);
  CHECK(bench.paths.report().state_of(kManagerNode) == PathState::kDead);
  // Gossip does not make it usable.
  bench.paths.mark_node(bench.parts.step, kManagerNode, false);
  CHECK(bench.parts.take<agent::MarkNode>().back().is_lost);
  for (const int64_t interval_s : {2, 4, 8, 16, 16}) {
    const Instant before = bench.parts.step.now;
    bench.probe(PathState::kDead);
    CHECK(bench.parts.step.now - before == seconds(interval_s));
  }
  bench.probe(PathState::kWorks);
  CHECK_FALSE(bench.parts.take<agent::MarkNode>().at(0).is_lost);
  CHECK(bench.paths.advance(bench.parts.step));
  CHECK(bench.paths.report() == PathReport());
  CHECK(bench.paths.next_deadline() == kNever);
}

TEST_CASE("a dead path that the other end reports stays dead while gossip loses and finds it") {
  PathBench bench;
  bench.fail(PathState::kDead);
  bench.peer.paths = {true, true, true};
  bench.paths.update(bench.parts.step, {{bench.peer}, {}});
  for (const bool is_lost : {true, false, true}) {
    bench.paths.mark_node(bench.parts.step, kManagerNode, is_lost);
    CHECK(bench.parts.take<agent::MarkNode>().back().is_lost);
    CHECK(bench.probe(PathState::kDead).size() == 1);
    CHECK(bench.paths.report().state_of(kManagerNode) == PathState::kDead);
  }
  // A node that stays silent is down.
  bench.parts.wait(kMaxConfirmedSilence);
  bench.probe(PathState::kDead);
  CHECK(bench.paths.advance(bench.parts.step));
  CHECK(bench.paths.report() == PathReport());
  CHECK(bench.paths.next_deadline() == kNever);
}

TEST_CASE("a path that drops large packets is avoided only if the other end agrees") {
  PathBench bench;
  bench.fail(PathState::kDropsLargePackets);
  CHECK(bench.parts.take<agent::MarkNode>().empty());
  bench.peer.paths.has_failed_to_receiver = true;
  bench.paths.update(bench.parts.step, {{bench.peer}, {}});
  CHECK(bench.parts.take<agent::MarkNode>().at(0).is_lost);
}

}  // namespace es::node
