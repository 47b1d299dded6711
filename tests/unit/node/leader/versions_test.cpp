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

TEST_CASE("a manager refuses tables below the oldest supported level") {
  es::Cluster old;
  old.id = ClusterId{{1, 1}};
  old.feature_level = kMinFeatureLevel - 1;
  ports::Loaded loaded;
  loaded.snapshot = node::Replica::first_batch(1, {{}, {}, {old}}).snapshot;
  loaded.hard_state = {1, 0};
  const auto started = node::Replica::start(1, 1, loaded);
  REQUIRE_FALSE(started.ok());
  CHECK(started.error().code == Errc::kUnsupported);
}

TEST_CASE(
    "a cluster of the first level uses the unstated one only if no manager is cut off by it") {
  struct Manager {
    uint32_t stated_level;
    std::string_view version;
  };
  constexpr Manager kFirst{11, "0.1.0~20270103042532"};
  constexpr Manager kSecond{11, "0.1.0~20270104223143"};
  constexpr Manager kOnTrialAfterFirst{11, "0.2.0"};
  constexpr Manager kOnTrialAfterSecond{12, "0.2.0"};
  constexpr Manager kNew{kFeatureLevel, "0.2.0"};
  struct Case {
    const char* name;
    std::vector<Manager> managers;
    bool has_newer_field;
    uint32_t level;
  };
  for (const Case& c : {
           Case{"beside 0b7c5728", {kNew, kFirst, kFirst}, false, 11},
           Case{"on trial after 0b7c5728", {kOnTrialAfterFirst}, false, 11},
           Case{"the workers of 0b7c5728 still wait", {kNew, kNew, kNew}, false, 11},
           Case{"beside both", {kNew, kFirst, kSecond}, false, 11},
           Case{"beside d29bef3e", {kNew, kSecond, kSecond}, false, 12},
           Case{"on trial after d29bef3e", {kOnTrialAfterSecond}, false, 12},
           Case{"the workers of d29bef3e still wait", {kNew, kNew, kNew}, true, 12},
       }) {
    CAPTURE(c.name);
    es::Cluster row;
    row.id = ClusterId{{1, 1}};
    row.feature_level = kMinFeatureLevel;
    state::Change change{{}, {}, {row}};
    for (const Manager& manager : c.managers) {
      Node node;
      node.id = NodeId{{2, change.actions.size()}};
      node.spec.role = NodeRole::kManager;
      node.feature_level = manager.stated_level;
      node.description.engine_version = manager.version;
      node.images.emplace_back().load_count = c.has_newer_field ? 1 : 0;
      change.actions.emplace_back(node);
    }
    state::Tables tables;
    REQUIRE_FALSE(tables.apply(1, change).refused);
    CHECK(tables.feature_level() == c.level);
    state::Tables restored;
    REQUIRE(restored.restore(tables.snapshot()).ok());
    CHECK(restored.feature_level() == c.level);

    // The row is raised only to a level that each manager states for itself.
    state::Draft draft(tables);
    node::raise_feature_level(draft, kFeatureLevel);
    const bool are_all_new = std::ranges::count(c.managers, kFeatureLevel,
                                                &Manager::stated_level) == std::ssize(c.managers);
    CHECK(draft.cluster()->feature_level == (are_all_new ? kFeatureLevel : kMinFeatureLevel));
    CHECK(node::version_error(tables, kFeatureLevel, orchestrator::ReplaceLostNode{}).has_value() ==
          (c.level == kMinFeatureLevel));
  }
}

}  // namespace es::sim

#endif
