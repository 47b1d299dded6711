// Corruption on disk. The store repairs it, reports it, or refuses to open. It never returns wrong
// data.

#include <doctest.h>

#include "tests/unit/linux_store/fixture.h"

namespace es::store {

namespace {

struct Outcomes {
  int intact = 0;  // harmless, or repaired from a copy
  int healed = 0;  // Raft learns what is missing
  int refused = 0;
  int torn = 0;  // the last commit looked as if it was never complete
  int wrong = 0;

  // `repairs`: also checks that the next start finds the same content, and no damage.
  void count(const Files& files, const ports::Loaded& was, bool repairs) {
    PowerDisk disk(files);
    ports::Loaded found;
    auto store = EdgeDb::open(disk, key(1), {}, found);
    CHECK(disk.trace.operations.empty());
    if (!store.ok()) {
      ++(store.error().code == Errc::kCorrupt ? refused : wrong);
      return;
    }
    ports::Loaded before_last = was;
    before_last.entries.pop_back();
    ++(same(found, was)           ? intact
       : reports_loss(found, was) ? healed
       : same(found, before_last) ? torn
                                  : wrong);
    if (!repairs) return;
    REQUIRE((*store)->make_writable().ok());
    ports::Loaded again;
    CHECK(open_on(disk, again).value()->notices().empty());
    CHECK(same(again, found));
  }
};

// Flips one bit at a time, but seldom in bytes that look like padding.
Outcomes flip_bits(const Sample& sample, const std::string& name, int count) {
  Outcomes outcomes;
  Prng prng(3);
  Files files = sample.files;
  std::string& bytes = files.at(name);
  const char padding = name == kLogFile ? kUnusedByte : '\0';
  for (int i = 0; i < count; ++i) {
    size_t at = 0;
    do at = prng.below(bytes.size());
    while (bytes[at] == padding && !prng.chance(1, 100));
    const char bit = static_cast<char>(1 << prng.below(8));
    bytes[at] ^= bit;
    outcomes.count(files, sample.content, i % 20 == 0);
    bytes[at] ^= bit;
  }
  MESSAGE(name << ": intact " << outcomes.intact << ", healed by Raft " << outcomes.healed
               << ", refused " << outcomes.refused << ", taken for torn " << outcomes.torn
               << ", wrong " << outcomes.wrong);
  CHECK(outcomes.wrong == 0);
  return outcomes;
}

// Changes the tables without updating the root.
void tamper(Disk& disk, const std::string& sql) {
  PageStore pages(disk, key(1), {});
  CorruptionReport corruption;
  REQUIRE(pages.recover(corruption).ok());
  REQUIRE(pages.make_writable().ok());
  REQUIRE(Database::open(pages).value().execute(sql).ok());
  REQUIRE(pages.commit(pages.metadata()).ok());
}

enum class Second { kIntact, kCorrupt, kGone };

// Commits an entry that is too large for a copy, and then `batch`. Corrupts the first record.
Files corrupt_first_record(const Sample& sample, const ports::Batch& batch,
                           Second second_is = Second::kIntact) {
  PowerDisk disk(sample.files);
  ports::Loaded loaded;
  const auto store = open_on(disk, loaded).value();
  const ports::Batch large = entries(71, 71, 4, 5000);
  REQUIRE(store->commit({&large}).ok());
  const size_t second = disk.trace.operations.size();
  REQUIRE(store->commit({&batch}).ok());
  disk.files[kLogFile][1000] ^= 1;
  const Operation& write = disk.trace.operations[second];
  if (second_is == Second::kCorrupt) disk.files[kLogFile][write.offset + 1000] ^= 1;
  if (second_is == Second::kGone) disk.files[kLogFile].replace(write.offset, 4096, 4096, '\0');
  return disk.files;
}

}  // namespace

TEST_CASE("slow: a flipped bit is never returned as data") {
  const Sample sample = crashed_sample();
  const Outcomes pages = flip_bits(sample, kPagesFile, 2000);
  CHECK(pages.torn == 0);
  CHECK(pages.healed > 500);
  const Outcomes small = flip_bits(sample, kLogFile, 1000);
  CHECK(small.refused + small.torn == 0);  // the last record has a copy
  CHECK(flip_bits(sample, "snapshot-1", 500).healed == 500);
  const Outcomes large = flip_bits(crashed_sample(5000), kLogFile, 1000);
  CHECK(large.refused == 0);
  CHECK(large.healed > 500);
}

TEST_CASE("the loss of any block of edge.pages is never returned as data") {
  const Sample sample = crashed_sample();
  for (size_t at = 0; at < sample.files.at(kPagesFile).size(); at += 4096) {
    CAPTURE(at);
    Files files = sample.files;
    files[kPagesFile].replace(at, 4096, 4096, '\xff');
    Outcomes outcomes;
    outcomes.count(files, sample.content, true);
    CHECK(outcomes.wrong + outcomes.torn == 0);
    if (at < kFirstPageOffset) CHECK(outcomes.intact == 1);  // either superblock
  }
}

TEST_CASE("a small record survives the loss of its block") {
  const Sample sample = crashed_sample();
  PowerDisk disk(sample.files);
  std::string& log = disk.files[kLogFile];
  const size_t last = log.rfind(log.substr(0, Epoch::kIdBytes)) / 4096 * 4096;
  log.replace(last - 4096, 4096, 4096, '\xff');
  ports::Loaded loaded;
  CHECK(open_on(disk, loaded).value()->notices().at(0) ==
        "the store is damaged: commit 4 of edge.log is damaged, but its copy is intact");
  CHECK(same(loaded, sample.content));
}

TEST_CASE("after corruption in the log, the later vote and the end of the Raft log are known") {
  ports::Batch later = entries(72, 72, 9);
  later.hard_state = {9, 3};
  PowerDisk disk(corrupt_first_record(crashed_sample(), later));
  ports::Loaded loaded;
  const auto store = open_on(disk, loaded).value();
  CHECK(store->notices().front() == "the store is damaged: commit 1 of edge.log is damaged");
  CHECK(loaded.hard_state == ports::StoredHardState{9, 3});
  CHECK(last_index(loaded) == 70);
  CHECK(loaded.lost == ports::LostEntries{72, 9});
  CHECK(disk.files.contains("rot"));
  CHECK(disk.wear().repairs == 1);
}

TEST_CASE("a corrupt log is refused if a key-value record or the last root is lost") {
  ports::Batch later;
  later.records["task/1"] = "changed";
  const Files hides_root =
      corrupt_first_record(crashed_sample(), entries(72, 72, 4, 5000), Second::kCorrupt);
  for (const Files& files : {corrupt_first_record(crashed_sample(), later), hides_root}) {
    PowerDisk disk(files);
    ports::Loaded loaded;
    const auto store = open_on(disk, loaded);
    REQUIRE_FALSE(store.ok());
    CHECK(store.error().code == Errc::kCorrupt);
    CHECK(store.error().message.find("commit 1 of edge.log") != std::string::npos);
    CHECK(disk.files == files);
  }
}

TEST_CASE("control: without the records after it, a corrupt one looks like a torn commit") {
  PowerDisk disk(corrupt_first_record(crashed_sample(), entries(72, 72, 4), Second::kGone));
  ports::Loaded loaded;
  const auto store = open_on(disk, loaded).value();
  CHECK(last_index(loaded) == 70);
  CHECK_FALSE(loaded.lost);
  CHECK(store->notices().at(0) == "the last commit of the store is incomplete, and is dropped");
}

TEST_CASE("a page slot that the disk has not written, or has written elsewhere, is detected") {
  const Sample sample = crashed_sample();
  PowerDisk disk(sample.files);
  ports::Loaded loaded;
  REQUIRE(open_on(disk, loaded).ok());
  const std::string& before = sample.files.at(kPagesFile);
  Outcomes outcomes;
  for (size_t at = kFirstPageOffset; at < before.size(); at += 4096) {
    for (const size_t from : {at, at - 4096}) {
      Files files = disk.files;
      files[kPagesFile].replace(at, 4096, before, from, 4096);
      outcomes.count(files, sample.content, true);
    }
  }
  CHECK(outcomes.wrong + outcomes.torn == 0);
  CHECK(outcomes.healed > 0);
}

TEST_CASE("superblocks that the disk has not written are detected") {
  const Sample sample = crashed_sample();
  PowerDisk disk(sample.files);
  ports::Loaded loaded;
  const auto store = open_on(disk, loaded).value();
  const ports::Batch batch = entries(71, 71, 4, 30'000);  // overwrites the records of their epoch
  REQUIRE(store->commit({&batch}).ok());
  disk.files[kPagesFile].replace(0, kFirstPageOffset, sample.files.at(kPagesFile), 0,
                                 kFirstPageOffset);
  CHECK(open_on(disk, loaded).error().code == Errc::kCorrupt);
}

TEST_CASE("swapped, removed or added rows are detected") {
  struct Case {
    const char* sql;
    size_t entries = 0;  // how many entries remain; 0: the store does not open
  };
  const Case cases[] = {
      {"DELETE FROM log WHERE idx=65", 34},
      {"DELETE FROM log WHERE idx=70", 39},
      {"UPDATE log SET data=(SELECT data FROM log l WHERE l.idx=131-log.idx) WHERE idx IN (65,66)",
       34},
      {"UPDATE log SET term=9 WHERE idx=65", 34},
      {"DELETE FROM fact WHERE name=CAST('task/3' AS BLOB)"},
      {"UPDATE fact SET name=CAST('task/x' AS BLOB) WHERE name=CAST('task/3' AS BLOB)"},
      {"INSERT INTO fact SELECT CAST('y' AS BLOB), data FROM fact LIMIT 1"},
      {"DELETE FROM hard_state", 40},  // the last commit has a copy
      {"UPDATE hard_state SET mark=zeroblob(24)", 40},
  };
  const Sample sample = crashed_sample();
  for (const Case& one : cases) {
    CAPTURE(one.sql);
    PowerDisk disk(sample.files);
    tamper(disk, one.sql);
    ports::Loaded loaded;
    const auto store = open_on(disk, loaded);
    REQUIRE(store.ok() == (one.entries > 0));
    if (!store.ok()) {
      CHECK(store.error().code == Errc::kCorrupt);
      continue;
    }
    CHECK(loaded.entries.size() == one.entries);
    CHECK((one.entries == 40 ? same : reports_loss)(loaded, sample.content));
    CHECK(disk.files.contains("rot"));
  }
}

TEST_CASE(
    "a loss is reported at every start until Raft has recorded it, and then the log continues") {
  const Sample sample = crashed_sample();
  for (const bool snapshot_lost : {false, true}) {
    CAPTURE(snapshot_lost);
    PowerDisk disk(sample.files);
    if (snapshot_lost)
      disk.files.erase("snapshot-1");
    else
      tamper(disk, "UPDATE log SET data=zeroblob(300) WHERE idx=65");
    ports::Batch record;  // a write by another part of the node, before Raft has repaired the log
    record.records["other"] = "1";
    ports::Loaded loaded;
    for (int start = 0; start < 3; ++start) {
      const auto store = open_on(disk, loaded).value();
      CHECK(loaded.lost == ports::LostEntries{70, 4});
      CHECK(loaded.snapshot.has_value() != snapshot_lost);
      REQUIRE(store->commit({&record}).ok());
    }
    ports::Batch healed;
    healed.hard_state = {5, 0};
    if (snapshot_lost)
      healed.snapshot = ports::StoredSnapshot{75, 5, "managers", "sent again"};
    else
      healed.entries = entries(65, 75, 5).entries;
    REQUIRE(open_on(disk, loaded).value()->commit({&healed}).ok());
    REQUIRE(open_on(disk, loaded).ok());
    CHECK_FALSE(loaded.lost);
    CHECK(loaded.snapshot.has_value());
    CHECK(loaded.entries.size() == (snapshot_lost ? 0 : 45));
  }
}

TEST_CASE("a store that has lost entries stays as it is until the first write") {
  Sample sample = crashed_sample();
  sample.files.at("snapshot-1")[100] ^= 1;
  PowerDisk disk(sample.files);
  OpenStore store("", {.dir = "", .post = {}, .disk = &disk});
  store.reopen();
  CHECK(reports_loss(store.loaded, sample.content));
  CHECK(disk.files == sample.files);
  REQUIRE(store.write({}).ok());
  store.reopen();
  CHECK(reports_loss(store.loaded, sample.content));
  CHECK(store->counters().wear.repairs == 1);
  CHECK_FALSE(disk.files.contains("snapshot-1"));
}

TEST_CASE("a manager whose log is gone or cut short does not start: it may have voted since") {
  for (const bool is_gone : {true, false}) {
    PowerDisk disk(crashed_sample().files);
    disk.files[kLogFile].resize(4096);
    if (is_gone) disk.files.erase(kLogFile);
    ports::Loaded loaded;
    const auto store = open_on(disk, loaded);
    REQUIRE_FALSE(store.ok());
    CHECK(store.error().code == Errc::kCorrupt);
    CHECK(disk.trace.operations.empty());
  }
}

TEST_CASE("corruption in a commit that has replaced entries is left to Raft") {
  Sample sample = crashed_sample();
  PowerDisk disk(sample.files);
  ports::Loaded loaded;
  const auto store = open_on(disk, loaded).value();
  ports::Batch replace = entries(69, 70, 5, 5000);
  replace.truncate_from = 69;
  ports::Batch vote;
  vote.hard_state = {6, 1};
  for (const ports::Batch* batch : {&replace, &vote}) {
    REQUIRE(store->commit({batch}).ok());
    apply_to(sample.content, *batch);
  }
  disk.files[kLogFile][1000] ^= 1;
  Outcomes outcomes;
  outcomes.count(disk.files, sample.content, true);
  CHECK(outcomes.healed == 1);
}

TEST_CASE("erased blocks at the end of the log are reported once") {
  for (const char erased : {'\xff', '\0'}) {
    PowerDisk disk(crashed_sample().files);
    std::string& log = disk.files[kLogFile];
    const size_t last = log.rfind(log.substr(0, Epoch::kIdBytes)) / 4096 * 4096;
    log.replace(last - 4096, 8192, 8192, erased);
    ports::Loaded loaded;
    CHECK(open_on(disk, loaded)
              .value()
              ->notices()
              .at(0)
              .starts_with("edge.log is erased at byte " + std::to_string(last - 4096)));
    CHECK(last_index(loaded) == 68);
    CHECK(open_on(disk, loaded).value()->notices().empty());
  }
}

}  // namespace es::store
