// The state hash of the tables, which shows whether two managers applied the same changes; what a
// manager remembers of it; and a manager whose tables differ from the leader's.

#include <algorithm>

#include "core/node/manager/replica.h"
#include "core/node/manager/state_hash_log.h"
#include "core/state/draft.h"
#include "core/wire/codec.h"
#include "tests/unit/node/swarm.h"

namespace es::node {

namespace {

using Comparison = StateHashLog::Comparison;

state::Change change(uint64_t sequence, int64_t stamped_at = 5) {
  state::Change made;
  made.id = {NodeId{{1, 1}}, sequence};
  made.stamped_at = WallTime{stamped_at};
  return made;
}

uint64_t hash_after(const std::vector<std::pair<uint64_t, state::Change>>& changes) {
  state::Tables tables;
  for (const auto& [index, one] : changes) static_cast<void>(tables.apply(index, one));
  return tables.state_hash();
}

}  // namespace

TEST_CASE(
    "the same changes give the same state hash, different ones a different one, and snapshots "
    "keep it") {
  const uint64_t hash = hash_after({{1, change(1)}, {2, change(2)}, {4, change(3)}});
  CHECK(hash != 0);
  CHECK(hash == hash_after({{1, change(1)}, {2, change(2)}, {4, change(3)}}));
  CHECK(hash != hash_after({{1, change(1)}, {2, change(2)}, {3, change(3)}}));
  CHECK(hash != hash_after({{1, change(1)}, {2, change(2, 6)}, {4, change(3)}}));
  CHECK(hash != hash_after({{1, change(1)}, {2, change(3)}, {4, change(2)}}));
  state::Tables tables;
  static_cast<void>(tables.apply(1, change(1)));
  state::Tables restored;
  REQUIRE(restored.restore(tables.snapshot()).ok());
  static_cast<void>(tables.apply(2, change(2)));
  static_cast<void>(restored.apply(2, change(2)));
  CHECK(restored.state_hash() == tables.state_hash());
}

TEST_CASE("how a manager compares its state hash with the leader's") {
  state::Tables tables;
  StateHashLog hashes;
  CHECK(hashes.compare(1, 5) == Comparison::kUnknown);
  std::vector<uint64_t> known;
  for (uint64_t i = 1; i <= 3; ++i) {
    static_cast<void>(tables.apply(2 * i, change(i)));
    hashes.record(tables);
    known.push_back(tables.state_hash());
  }
  CHECK(hashes.compare(2, known[0]) == Comparison::kEqual);
  CHECK(hashes.compare(6, known[2]) == Comparison::kEqual);
  CHECK(hashes.compare(4, known[0]) == Comparison::kDiffers);
  CHECK(hashes.compare(5, known[1]) == Comparison::kDiffers);  // that entry changed no tables
  CHECK(hashes.compare(1, 5) == Comparison::kUnknown);
  CHECK(hashes.compare(7, 5) == Comparison::kNotYet);
  for (uint64_t i = 4; i < 4 + kMaxStateHashes; ++i) {
    static_cast<void>(tables.apply(2 * i, change(i)));
    hashes.record(tables);
  }
  CHECK(hashes.compare(6, known[2]) == Comparison::kUnknown);
  hashes.record(tables, true);
  CHECK(hashes.compare(tables.index(), tables.state_hash()) == Comparison::kEqual);
  CHECK(hashes.compare(tables.index() - 2, 5) == Comparison::kUnknown);
}

}  // namespace es::node

namespace es::sim {

namespace {

// Replaces the last entry with another change of the same index and term, as after a cut with two
// leaders in one term.
void write_diverging_entry(Board& board) {
  const ports::Loaded& content = board.disk().content();
  REQUIRE_FALSE(content.entries.empty());
  ports::StoredEntry last = content.entries.back();
  REQUIRE(last.type == static_cast<uint8_t>(raft::EntryType::kData));
  state::Change other;
  other.id = {NodeId{{6, 6}}, 1};
  Service ghost;
  ghost.id = ServiceId{{6, 7}};
  ghost.spec = service("ghost");
  other.actions.emplace_back(std::move(ghost));
  last.data = wire::encode(other);
  ports::Batch batch;
  batch.truncate_from = last.index;
  batch.entries = {last};
  board.disk().write_now(batch);
}

}  // namespace

TEST_CASE(
    "a manager whose tables differ from the leader's drops them, and votes again with the "
    "leader's") {
  for (uint64_t seed = 60; seed < 63; ++seed) {
    CAPTURE(seed);
    Cluster cluster({.seed = seed, .network = {}, .sync_time = milliseconds(5)});
    form(cluster, 3, 0);
    REQUIRE(cluster.command(orchestrator::CreateService{service("true")}).ok());
    cluster.run(seconds(3));
    Board& other = *others(cluster, 3).front();
    cluster.kill_daemon(other);
    write_diverging_entry(other);
    cluster.start(other);
    const auto is_healed = [&] {
      const auto* tables = other.node() == nullptr ? nullptr : other.node()->tables();
      return tables != nullptr && tables->service_by_name("true") &&
             !tables->service_by_name("ghost") && !other.node()->replica()->raft().is_healing();
    };
    CHECK(cluster.run_until(seconds(30), is_healed));
    CHECK(cluster.command(orchestrator::CreateService{service("after")}).ok());
    cluster.run(seconds(3));
    CHECK(other.node()->tables()->snapshot() == cluster.tables()->snapshot());
    // Its vote counts again: without the third manager it is needed.
    for (Board* third : others(cluster, 3)) {
      if (third != &other) cluster.power_off(*third);
    }
    CHECK(cluster.command(orchestrator::CreateService{service("by-two")}).ok());
    // It still works after a restart.
    cluster.kill_daemon(other);
    cluster.start(other);
    CHECK(cluster.run_until(seconds(30), is_healed));
  }
}

}  // namespace es::sim
