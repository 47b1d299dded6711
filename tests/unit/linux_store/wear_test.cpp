// What the store writes: how much, where, and with which keys.

#include <doctest.h>

#include <map>
#include <set>

#include "tests/unit/linux_store/fixture.h"

namespace es::store {

TEST_CASE("slow: a single commit costs at most 4.6 KB and 1.02 flushes, with all upkeep") {
  PowerDisk disk;
  OpenStore store("", {.dir = "", .post = {}, .disk = &disk});
  constexpr uint64_t kSnapshotEvery = 1000;  // as in a manager
  constexpr uint64_t kWarmUp = 2000;         // until the log has its full size
  constexpr double kCommits = 3000;
  Wear before;
  for (uint64_t index = 1; index <= kWarmUp + kCommits; ++index) {
    ports::Batch batch = entries(index, index, 1, 300);
    if (index % kSnapshotEvery == 0) {
      batch.snapshot = ports::StoredSnapshot{index - 1, 1, "", std::string(5000, 's')};
      batch.compact_to = index - 1;
    }
    REQUIRE(store.write(batch).ok());
    if (index == kWarmUp) before = store->counters().wear;
  }
  const Wear after = store->counters().wear;
  const double bytes = static_cast<double>(after.blocks_4k - before.blocks_4k) * 4096 / kCommits;
  const double flushes = static_cast<double>(after.flushes - before.flushes) / kCommits;
  MESSAGE(bytes << " bytes and " << flushes << " flushes a commit");
  CHECK(bytes <= 4600);
  CHECK(flushes <= 1.02);
}

TEST_CASE("a commit is one aligned write within the log, and one sync") {
  for (const uint32_t alignment : {512u, 4096u, 16384u}) {
    CAPTURE(alignment);
    PowerDisk disk;
    ports::Loaded loaded;
    const auto store = open_on(disk, loaded, {alignment}).value();
    for (uint64_t index = 1; index <= 50; ++index) {
      const std::vector<Operation>& operations = disk.trace.operations;
      disk.trace = {};
      const uint64_t used_bytes = disk.used_bytes();
      const ports::Batch batch = entries(index, index, 1, 300);
      REQUIRE(store->commit({&batch}).ok());
      REQUIRE(operations.size() == 2);
      CHECK(operations[0].name == kLogFile);
      CHECK(operations[0].offset % alignment == 0);
      CHECK(operations[0].bytes.size() % alignment == 0);
      CHECK(operations[1].kind == Operation::Kind::kSync);
      CHECK(disk.used_bytes() == used_bytes);
      if (store->wants_checkpoint()) REQUIRE(store->checkpoint().ok());
    }
  }
}

TEST_CASE("wear counts the units that a write touches") {
  PowerDisk disk;
  REQUIRE(disk.write("file", 16383, "ab").ok());
  REQUIRE(disk.write("file", 4096, std::string(8192, 'x')).ok());
  REQUIRE(disk.sync("file").ok());
  CHECK(disk.wear() == Wear{.written_bytes = 8194, .blocks_4k = 4, .pages_16k = 3, .flushes = 1});
}

TEST_CASE("the totals of wear survive a crash and a clean shutdown, except for the last writes") {
  for (const bool crashes : {true, false}) {
    PowerDisk disk;
    ports::Loaded loaded;
    const auto store = open_on(disk, loaded).value();
    for (uint64_t index = 1; index <= 10; ++index) {
      const ports::Batch batch = entries(index, index, 1);
      REQUIRE(store->commit({&batch}).ok());
    }
    if (!crashes) REQUIRE(store->finish().ok());
    PowerDisk next(disk.files);
    REQUIRE(EdgeDb::open(next, key(1), {}, loaded).ok());
    const uint64_t uncounted = crashes ? 1 : 2;  // the last record, or the superblocks
    CHECK(next.wear().flushes == disk.wear().flushes - uncounted);
    CHECK(next.wear().blocks_4k == disk.wear().blocks_4k - uncounted);
    CHECK(next.wear().checkpoints == disk.wear().checkpoints);
  }
}

TEST_CASE("no nonce is used twice with a key, after torn writes and on copies of a card") {
  std::map<std::string, std::string> sealed;  // epoch and nonce -> what follows them
  std::set<std::string> epochs;
  uint64_t term = 0;
  const auto run_store = [&](const Files& files) {
    PowerDisk disk(files);
    ports::Loaded loaded;
    const auto store = open_on(disk, loaded).value();
    const ports::Batch batch = entries(last_index(loaded) + 1, last_index(loaded) + 1, ++term);
    REQUIRE(store->commit({&batch}).ok());
    REQUIRE(store->checkpoint().ok());
    std::set<std::string> own_epochs;
    for (const Operation& write : disk.trace.operations) {  // docs/internals/formats/store.md
      if (write.kind != Operation::Kind::kWrite) continue;
      const size_t nonce_at = write.name == kLogFile ? 40 : 18;
      const std::string epoch = write.bytes.substr(0, 16);
      const std::string text = write.bytes.substr(nonce_at + 12);
      CHECK(sealed.try_emplace(epoch + write.bytes.substr(nonce_at, 12), text).first->second ==
            text);
      own_epochs.insert(epoch);
    }
    for (const std::string& epoch : own_epochs) CHECK(epochs.insert(epoch).second);
    return disk.trace;
  };
  const Trace first = run_store(crashed_sample().files);
  Prng prng(5);
  for (size_t upto = 0; upto <= first.operations.size(); ++upto) {
    const Files card = first.cut(upto, {Cut::kTorn}, prng).files;
    run_store(card);
    run_store(card);
  }
  CHECK(sealed.size() > 200);
}

}  // namespace es::store
