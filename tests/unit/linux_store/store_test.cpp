// The promises of the storage port: acknowledged writes are there, in order, and impossible ones
// are refused.

#include <doctest.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>

#include "core/model/feature_level.h"
#include "tests/unit/linux_store/fixture.h"

namespace es::store {

using ports::Batch;
using ports::StoredEntry;

TEST_CASE("written data is loaded") {
  TempDir dir;
  {
    OpenStore store(dir.path());
    CHECK(store.loaded.entries.empty());
    CHECK(store.loaded.hard_state == ports::StoredHardState{});
    Batch batch;
    batch.hard_state = {3, 7};
    batch.entries = {{1, 1, 0, "one"}, {2, 3, 1, std::string("\0two", 4)}, {3, 3, 0, ""}};
    batch.records["node"] = "me";
    batch.records["task/a"] = std::string(100'000, 'x');
    batch.records["gone"] = std::nullopt;
    REQUIRE(store.write(batch).ok());
  }
  OpenStore store(dir.path());
  CHECK(store.loaded.hard_state == ports::StoredHardState{3, 7});
  REQUIRE(store.loaded.entries.size() == 3);
  CHECK(store.loaded.entries[1] == StoredEntry{2, 3, 1, std::string("\0two", 4)});
  CHECK(store.loaded.records.size() == 2);
  CHECK(store.loaded.records["task/a"].size() == 100'000);
  CHECK_FALSE(store.loaded.snapshot);
}

TEST_CASE("a node that becomes a manager or a worker drops the log and keeps its records") {
  TempDir dir;
  OpenStore store(dir.path());
  Batch before = entries(1, 300, 4);  // more entries than one transaction removes
  before.hard_state = {4, 2};
  before.records["membership"] = "here";
  REQUIRE(store.write(before).ok());
  Batch snapshot;
  snapshot.snapshot = ports::StoredSnapshot{100, 4, "managers", "state"};
  snapshot.compact_to = 100;
  REQUIRE(store.write(snapshot).ok());

  Batch reset;
  reset.reset_log = true;
  REQUIRE(store.write(reset).ok());
  store.reopen();
  CHECK(store.loaded.entries.empty());
  CHECK_FALSE(store.loaded.snapshot);
  CHECK(store.loaded.hard_state == ports::StoredHardState{});
  CHECK(store.loaded.records.size() == 1);

  // A new log begins at 1, over the rest of the old one. One batch can contain it together with its
  // first snapshot.
  REQUIRE(store.write(entries(1, 3, 1)).ok());
  Batch again = entries(8, 9, 2);
  again.reset_log = true;
  again.snapshot = ports::StoredSnapshot{7, 2, "me", "first"};
  REQUIRE(store.write(again).ok());
  store.reopen();
  CHECK(store.loaded.snapshot == again.snapshot);
  REQUIRE(store.loaded.entries.size() == 2);
  CHECK(store.loaded.entries[0] == again.entries[0]);
}

TEST_CASE("the log is truncated, compacted and restarted by a snapshot") {
  TempDir dir;
  OpenStore store(dir.path());
  REQUIRE(store.write(entries(1, 10, 1)).ok());

  Batch replace = entries(8, 12, 2);
  replace.truncate_from = 8;
  REQUIRE(store.write(replace).ok());
  store.reopen();
  REQUIRE(store.loaded.entries.size() == 12);
  CHECK(store.loaded.entries[6].term == 1);
  CHECK(store.loaded.entries[7].term == 2);

  Batch compact;
  compact.snapshot = ports::StoredSnapshot{9, 2, "managers", std::string(300'000, 's')};
  compact.compact_to = 6;
  REQUIRE(store.write(compact).ok());
  store.reopen();
  REQUIRE(store.loaded.entries.size() == 3);
  CHECK(store.loaded.entries[0].index == 10);
  CHECK(store.loaded.snapshot == compact.snapshot);

  Batch install;  // as from a leader that is far ahead
  install.snapshot = ports::StoredSnapshot{100, 5, "", "state"};
  REQUIRE(store.write(install).ok());
  REQUIRE(store.write(entries(101, 102, 5)).ok());
  store.reopen();
  REQUIRE(store.loaded.entries.size() == 2);
  CHECK(store.loaded.entries[0].index == 101);
  CHECK(store.loaded.snapshot->index == 100);
}

TEST_CASE("compaction removes a few rows in each transaction, and all of them in the end") {
  PowerDisk disk;
  const auto rows = [&disk] {
    PageStore pages(disk, key(1), {});
    CorruptionReport corruption;
    REQUIRE(pages.recover(corruption).ok());
    Database database = Database::open(pages).value();
    Statement count = database.prepare("SELECT count(*) FROM log").value();
    REQUIRE(count.step().value());
    return count.integer(0);
  };
  ports::Loaded loaded;
  const auto store = open_on(disk, loaded).value();
  const auto commit = [&](const Batch& batch) { REQUIRE(store->commit({&batch}).ok()); };
  commit(entries(1, 1000, 1));
  Batch compact;
  compact.snapshot = ports::StoredSnapshot{990, 1, "", "s"};
  compact.compact_to = 990;
  commit(compact);
  CHECK(rows() == 800);
  for (uint64_t index = 1001; index < 1006; ++index) commit(entries(index, index, 1));
  CHECK(rows() == 15);
  REQUIRE(EdgeDb::open(disk, key(1), {}, loaded).ok());
  CHECK(loaded.entries.size() == 15);
}

TEST_CASE("a batch that does not fit the log is refused, and so are all later ones") {
  struct Case {
    const char* name;
    Batch batch;
  };
  Case cases[3] = {{"a gap", entries(12, 12, 1)},
                   {"a compaction without a snapshot", {}},
                   {"an old snapshot", {}}};
  cases[1].batch.compact_to = 5;
  cases[2].batch.snapshot = ports::StoredSnapshot{2, 1, "", "old"};
  for (Case& one : cases) {
    CAPTURE(one.name);
    TempDir dir;
    OpenStore store(dir.path());
    Batch first = entries(1, 10, 1);
    first.snapshot = ports::StoredSnapshot{0, 0, "", ""};
    REQUIRE(store.write(first).ok());
    Batch snapshot;
    snapshot.snapshot = ports::StoredSnapshot{4, 1, "", ""};
    REQUIRE(store.write(snapshot).ok());
    const Status refused = store.write(one.batch);
    REQUIRE_FALSE(refused.ok());
    CHECK(refused.error().code == Errc::kInvalid);
    CHECK_FALSE(store.write(entries(11, 11, 1)).ok());
    store.reopen();
    CHECK(store.loaded.entries.size() == 6);
  }
}

TEST_CASE("callbacks run in order, and under load many batches share one sync") {
  TempDir dir;
  OpenStore store(dir.path());
  const auto before = store->counters();
  std::vector<uint64_t> order;
  for (uint64_t index = 1; index <= 500; ++index) {
    store->write(entries(index, index, 1), [&order, index](const Status& status) {
      CHECK(status.ok());
      order.push_back(index);
    });
  }
  store.loop.run_until([&] { return order.size() == 500; });
  CHECK(std::is_sorted(order.begin(), order.end()));
  const auto after = store->counters();
  CHECK(after.batches == 500);
  MESSAGE("500 batches: " << after.transactions << " transactions, "
                          << after.wear.flushes - before.wear.flushes << " flushes");
  CHECK(after.transactions < 250);
}

TEST_CASE("slow: the start with 10,000 entries, after a clean shutdown and after a crash") {
  TempDir dir;
  TempDir crashed;
  {
    OpenStore store(dir.path());
    for (uint64_t first = 1; first < 10'000; first += 100)
      REQUIRE(store.write(entries(first, first + 99, 1, 300)).ok());
    REQUIRE(store.write({}).ok());  // waits for a checkpoint after the last entries
    // Copy the files now: this is what a crash would leave.
    std::filesystem::copy(dir.path(), crashed.path());
  }
  for (const TempDir* one : {&dir, &crashed}) {
    const auto start = std::chrono::steady_clock::now();
    const auto loaded = try_load(one->path());
    const std::chrono::duration<double, std::milli> took = std::chrono::steady_clock::now() - start;
    REQUIRE(loaded.ok());
    CHECK(loaded->entries.size() == 10'000);
    MESSAGE(std::string(one == &dir ? "clean shutdown: " : "crash: ") << took.count() << " ms");
  }
}

TEST_CASE("a store without its log says so, and still has what was written first") {
  PowerDisk disk;
  ports::Loaded loaded;
  const auto store = open_on(disk, loaded).value();
  Batch batch;
  batch.records["membership"] = "of a swarm";
  REQUIRE(store->commit({&batch}).ok());
  REQUIRE(store->wants_checkpoint());
  REQUIRE(store->checkpoint().ok());
  disk.files.erase(kLogFile);
  CHECK(open_on(disk, loaded).value()->notices().at(0) ==
        "the store is damaged: edge.log is gone or cut short, so the last commits may be lost");
  CHECK(loaded.records["membership"] == "of a swarm");
  disk.files.erase(kPagesFile);
  CHECK(open_on(disk, loaded).error().message == "edge.pages is gone");
}

TEST_CASE("a full queue refuses without harm") {
  TempDir dir;
  StoreOptions options;
  options.max_queue_batches = 4;
  OpenStore store(dir.path(), options);
  int accepted = 0;
  int refused = 0;
  for (int i = 0; i < 2000; ++i) {
    Batch batch;
    batch.records["f"] = std::to_string(i);
    store->write(batch, [&](const Status& status) {
      if (status.ok())
        ++accepted;
      else if (status.error().code == Errc::kLimit)
        ++refused;
    });
  }
  store.loop.run_until([&] { return accepted + refused == 2000; });
  CHECK(accepted >= 4);
  CHECK(refused > 0);
  CHECK(store->counters().rejected == static_cast<uint64_t>(refused));
  Batch batch;
  batch.records["last"] = "yes";
  CHECK(store.write(batch).ok());
}

TEST_CASE("callbacks run in the order of the calls, even after refusals and failures") {
  TempDir dir;
  StoreOptions options;
  options.max_queue_batches = 4;
  OpenStore store(dir.path(), options);
  std::vector<int> order;
  int refused = 0;
  int failed = 0;
  for (int i = 0; i < 400; ++i) {
    Batch batch;
    batch.records["f"] = std::to_string(i);
    // does not fit the log, so the store fails from here on
    if (i == 200) batch = entries(77, 77, 1);
    store->write(batch, [&, i](const Status& status) {
      order.push_back(i);
      if (!status.ok()) ++(status.error().code == Errc::kLimit ? refused : failed);
    });
    if (i == 199) store.loop.run_until([&] { return order.size() == 200; });
  }
  store.loop.run_until([&] { return order.size() == 400; });
  CHECK(std::is_sorted(order.begin(), order.end()));
  CHECK(refused > 0);
  CHECK(failed > 0);
}

TEST_CASE("the store is encrypted: no plain text in its files, and another key does not open it") {
  TempDir dir;
  const std::string secret = "a secret that must not be on the card";
  {
    OpenStore store(dir.path());
    Batch batch = entries(1, 1, 1);
    batch.entries[0].data = secret;
    batch.records["the name of a secret"] = secret;
    batch.snapshot = ports::StoredSnapshot{0, 0, secret, secret};
    REQUIRE(store.write(batch).ok());
  }
  for (const char* name : {"edge.pages", "edge.log", "snapshot-1"}) {
    CAPTURE(name);
    CHECK(read_all(dir.path() + "/" + name).find("secret") == std::string::npos);
  }
  Loop loop;
  SqliteStore store({.dir = dir.path(), .aead = &key(2), .post = loop.poster()});
  const auto loaded = store.load();
  REQUIRE_FALSE(loaded.ok());
  CHECK(loaded.error().code == Errc::kCorrupt);
}

TEST_CASE("a missing or empty database gives a clear error") {
  for (const bool gone : {true, false}) {
    TempDir dir;
    CHECK_FALSE(was_created(dir.path()));
    {
      OpenStore store(dir.path());
    }
    CHECK(was_created(dir.path()));
    for (const char* name : {"/edge.pages", "/edge.log"}) {
      gone ? (void)unlink((dir.path() + name).c_str()) : write_all(dir.path() + name, "");
    }
    const auto loaded = try_load(dir.path());
    REQUIRE_FALSE(loaded.ok());
    CHECK(loaded.error().code == Errc::kCorrupt);
  }
}

}  // namespace es::store
