// Managers of different versions in one cluster. The newer version has a higher feature level and
// one more kind of object, Sample (core/state/sample.h). Only builds for tests have it.
#ifdef ES_SAMPLE_OBJECTS

#include <algorithm>

#include "core/node/leader/versions.h"
#include "tests/unit/node/swarm.h"

namespace es::sim {

namespace {

void install(Cluster& cluster, Board& board, uint32_t level) {
  cluster.kill_daemon(board);
  board.install(level);
  cluster.start(board);
  REQUIRE(cluster.run_until(seconds(20), [&] { return cluster.leader() != nullptr; }));
}

size_t samples_of(const Board& board) { return board.node()->tables()->rows<Sample>().size(); }

uint32_t level_of(Cluster& cluster) { return cluster.tables()->cluster()->feature_level; }

// Forms three managers of the newer version, with one sample in their tables.
void form_newer(Cluster& cluster) {
  form(cluster, 3, 0);
  for (size_t i = 0; i < 3; ++i) install(cluster, cluster.board(i), kSampleLevel);
  REQUIRE(cluster.run_until(seconds(20), [&] { return level_of(cluster) == kSampleLevel; }));
  REQUIRE(cluster.command(CreateSample{"first"}).ok());
}

bool everybody_has(Cluster& cluster, size_t samples) {
  return cluster.run_until(seconds(20), [&] {
    for (size_t i = 0; i < cluster.size(); ++i) {
      if (!cluster.board(i).is_up() || samples_of(cluster.board(i)) != samples) return false;
    }
    return true;
  });
}

}  // namespace

TEST_CASE("what an older manager cannot read is refused until it was updated") {
  Cluster cluster({.seed = 1, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 3, 0);
  install(cluster, cluster.board(0), kSampleLevel);
  install(cluster, cluster.board(1), kSampleLevel);
  // Make sure that a newer manager leads
  if (cluster.leader() == &cluster.board(2)) install(cluster, cluster.board(2), kFeatureLevel);
  cluster.run(seconds(5));
  CHECK(level_of(cluster) == kFeatureLevel);

  std::optional<Error> refusal;
  cluster.board(0).command(CreateSample{"too early"}, [&](const auto& result) {
    if (!result.ok()) refusal = result.error();
  });
  cluster.run(seconds(1));
  REQUIRE(refusal);
  CHECK(refusal->message ==
        "node " + cluster.board(2).description().hostname +
            " runs an older version of edgeswarm; update it before you use this feature");

  install(cluster, cluster.board(2), kSampleLevel);
  REQUIRE(cluster.run_until(seconds(20), [&] { return level_of(cluster) == kSampleLevel; }));
  CHECK(cluster.command(CreateSample{"now"}).ok());
  CHECK(everybody_has(cluster, 1));
  CHECK_MESSAGE(cluster.violation().empty(), cluster.violation());
}

TEST_CASE("an upgrade may skip feature levels") {
  constexpr uint32_t kFarLevel = kSampleLevel + 5;
  Cluster cluster({.seed = 1, .network = {}, .sync_time = milliseconds(1)});
  form(cluster, 3, 0);
  for (size_t i = 0; i < 3; ++i) {
    cluster.run(seconds(5));
    CHECK(level_of(cluster) == kFeatureLevel);
    install(cluster, cluster.board(i), kFarLevel);
  }
  REQUIRE(cluster.run_until(seconds(20), [&] { return level_of(cluster) == kFarLevel; }));
  CHECK(cluster.command(CreateSample{"of a skipped level"}).ok());
  CHECK(everybody_has(cluster, 1));
  CHECK_MESSAGE(cluster.violation().empty(), cluster.violation());
}

TEST_CASE("a manager that is downgraded stops before data that it cannot read, and loses nothing") {
  // The sample is either in the log or in the snapshot
  for (const size_t snapshot_entries : {size_t{1'000}, size_t{3}}) {
    CAPTURE(snapshot_entries);
    Cluster cluster({.seed = 2,
                     .network = {},
                     .sync_time = milliseconds(1),
                     .bounds = {.snapshot_entries = snapshot_entries}});
    form_newer(cluster);
    for (int i = 0; i < 5; ++i)
      REQUIRE(cluster.command(orchestrator::CreateService{service("s" + std::to_string(i))}).ok());
    cluster.run(seconds(1));

    Board& old = *others(cluster, 3).front();
    install(cluster, old, kFeatureLevel);
    REQUIRE(
        cluster.run_until(seconds(20), [&] { return old.node()->service_error().has_value(); }));
    CHECK(old.node()->service_error()->message == node::kOutdated);
    std::optional<Error> refusal;
    old.command(orchestrator::CreateService{service("asked-the-old-one")}, [&](const auto& result) {
      if (!result.ok()) refusal = result.error();
    });
    cluster.run(seconds(1));
    CHECK((refusal && refusal->message == node::kOutdated));

    REQUIRE(cluster.command(CreateSample{"while it was out"}).ok());  // the others still work
    install(cluster, old, kSampleLevel);
    CHECK(everybody_has(cluster, 2));
    CHECK_FALSE(old.node()->service_error());
    CHECK_MESSAGE(cluster.violation().empty(), cluster.violation());
  }
}

TEST_CASE("a node with an older version can be a worker, but not a manager") {
  Cluster cluster({.seed = 3, .network = {}, .sync_time = milliseconds(1)});
  form_newer(cluster);
  Board& late = cluster.add("late", board_description(), NodeRole::kManager);
  REQUIRE(cluster.run_until(seconds(20), [&] { return !late.join_refusal().empty(); }));
  CHECK(late.join_refusal() == node::kTooOldToJoin);

  late.give_up_joining();
  Board& worker = cluster.add("worker", board_description(), NodeRole::kWorker);
  REQUIRE(cluster.run_until(seconds(20), [&] { return worker.is_up(); }));
  const auto node = cluster.tables()->node(worker.id());
  orchestrator::UpdateNode promotion{worker.id(), node->meta.version, node->spec};
  promotion.spec.role = NodeRole::kManager;
  const auto result = cluster.command(promotion);
  REQUIRE_FALSE(result.ok());
  CHECK(result.error().message ==
        "node worker runs an older version of edgeswarm; update it before you promote it");
}

TEST_CASE("a node below the oldest supported level cannot join, not even as a worker") {
  Cluster cluster(ClusterOptions{});
  form(cluster, 1, 0);
  Board& old = cluster.add("old", board_description(), NodeRole::kWorker, NodeAvailability::kActive,
                           {}, "wrong");
  REQUIRE(cluster.run_until(seconds(20), [&] { return !old.join_refusal().empty(); }));
  old.install(kMinFeatureLevel - 1);
  old.join(0, cluster.tables()->cluster()->join_secrets.worker, NodeAvailability::kActive);
  REQUIRE(cluster.run_until(seconds(20), [&] { return !old.join_refusal().empty(); }));
  CHECK(old.join_refusal() == kUnsupportedNode);
}

TEST_CASE("a member below the oldest supported level gets no session until it is updated") {
  Cluster cluster(ClusterOptions{});
  form(cluster, 1, 1);
  Board& worker = cluster.board(1);
  const auto runs_task = [&] { return !worker.runtime().running().empty(); };
  install(cluster, worker, kMinFeatureLevel - 1);
  ServiceSpec spec = service("app");
  spec.mode.replicated = ReplicatedMode{1};
  spec.task.own().placement.constraints = {"node.role==worker"};
  REQUIRE(cluster.command(orchestrator::CreateService{spec}).ok());
  CHECK_FALSE(cluster.run_until(seconds(30), runs_task));
  CHECK(cluster.tables()->node(worker.id())->feature_level == kFeatureLevel);
  install(cluster, worker, kFeatureLevel);
  CHECK(cluster.run_until(seconds(30), runs_task));
}

TEST_CASE("a manager refuses tables below the oldest supported level") {
  es::Cluster old;
  old.id = ClusterId{{1, 1}};
  old.feature_level = kMinFeatureLevel - 1;
  ports::Loaded loaded;
  loaded.snapshot = node::Replica::first_batch(1, {{}, {}, {old}}).snapshot;
  loaded.hard_state = {1, 0};
  const auto started = node::Replica::start(1, 1, loaded);
  REQUIRE_FALSE(started.ok());
  CHECK(started.error() == unsupported_data());
}

}  // namespace es::sim

#endif
