// The store never overwrites the snapshot file that the durable root names, however batches with a
// new log and batches with a snapshot are grouped into transactions.

#include <doctest.h>

#include "tests/unit/linux_store/fixture.h"

namespace es::store {

namespace {

struct BatchKind {
  bool reset = false;
  bool snapshot = false;
};
constexpr BatchKind kBatchKinds[] = {{true, false}, {false, true}, {true, true}};

using Group = std::vector<ports::Batch>;
// The expected content after each group; the first element is the content at the start.
using Snapshots = std::vector<std::optional<ports::StoredSnapshot>>;

ports::StoredSnapshot snapshot_at(uint64_t index) {
  return {index, 1, "conf", "the state at " + std::to_string(index)};
}

// Each bit of `cuts` ends a transaction between two batches. Returns nothing if a snapshot would
// not be at the end of its transaction, because no store gets such batches.
std::optional<std::vector<Group>> grouped(const std::vector<BatchKind>& kinds, unsigned cuts) {
  std::vector<Group> groups(1);
  for (size_t i = 0; i < kinds.size(); ++i) {
    ports::Batch batch;
    batch.reset_log = kinds[i].reset;
    if (kinds[i].snapshot) batch.snapshot = snapshot_at(20 + i);
    batch.records["number"] = std::to_string(i);
    groups.back().push_back(std::move(batch));
    const bool last = i + 1 == kinds.size();
    const bool ends = last || (cuts >> i & 1) != 0;
    if (kinds[i].snapshot && !ends) return std::nullopt;
    if (ends && !last) groups.emplace_back();
  }
  return groups;
}

// Commits the groups to a disk that already has a snapshot. The recording begins after it.
Snapshots commit_all(PowerDisk& disk, const std::vector<Group>& groups) {
  ports::Loaded loaded;
  const auto store = open_on(disk, loaded).value();
  ports::Batch first;
  first.snapshot = snapshot_at(10);
  REQUIRE(store->commit({&first}).ok());
  Snapshots expected{first.snapshot};
  disk.trace = {{disk.files}, {}};
  for (size_t number = 1; number <= groups.size(); ++number) {
    std::vector<const ports::Batch*> batches;
    expected.push_back(expected.back());
    for (const ports::Batch& batch : groups[number - 1]) {
      batches.push_back(&batch);
      if (batch.reset_log) expected.back().reset();
      if (batch.snapshot) expected.back() = batch.snapshot;
    }
    disk.mark(Operation::Kind::kBegin, number);
    REQUIRE(store->commit(batches).ok());
    disk.mark(Operation::Kind::kAcknowledged, number);
  }
  return expected;
}

void check_every_cut(const Trace& trace, const Snapshots& expected) {
  Prng prng(3);
  for (size_t upto = 0; upto <= trace.operations.size(); ++upto) {
    for (const Cut::Kind how : {Cut::kLoseAll, Cut::kKeepAll, Cut::kTorn}) {
      CAPTURE(upto);
      CAPTURE(static_cast<int>(how));
      const Outage outage = trace.cut(upto, {how}, prng);
      PowerDisk disk(outage);
      ports::Loaded loaded;
      const auto store = EdgeDb::open(disk, key(1), {}, loaded);
      REQUIRE_MESSAGE(store.ok(), store.error().message);
      const bool before = loaded.snapshot == expected[outage.begun > 0 ? outage.begun - 1 : 0];
      const bool after = loaded.snapshot == expected[outage.begun];
      CHECK((after || (before && outage.acknowledged < outage.begun)));
    }
  }
}

}  // namespace

TEST_CASE(
    "slow: a power cut leaves the old or the new snapshot, however it is grouped with log resets") {
  int runs = 0;
  for (size_t length = 1; length <= 3; ++length) {
    size_t sequences = 1;
    for (size_t i = 0; i < length; ++i) sequences *= std::size(kBatchKinds);
    for (size_t sequence = 0; sequence < sequences; ++sequence) {
      std::vector<BatchKind> kinds;
      for (size_t rest = sequence; kinds.size() < length; rest /= std::size(kBatchKinds)) {
        kinds.push_back(kBatchKinds[rest % std::size(kBatchKinds)]);
      }
      for (unsigned cuts = 0; cuts < 1u << (length - 1); ++cuts) {
        const auto groups = grouped(kinds, cuts);
        if (!groups) continue;
        CAPTURE(sequence);
        CAPTURE(cuts);
        PowerDisk disk;
        const Snapshots expected = commit_all(disk, *groups);
        check_every_cut(disk.trace, expected);
        ++runs;
      }
    }
  }
  CHECK(runs > 40);
}

}  // namespace es::store
