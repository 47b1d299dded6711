// Reads, writes and syncs that fail, and a disk that is full.

#include <doctest.h>
#include <sys/resource.h>

#include <csignal>

#include "tests/unit/linux_store/fixture.h"

namespace es::store {

TEST_CASE("slow: a failed sync or write is final, and earlier acknowledged writes survive") {
  for (int nth = 1; nth <= 30; ++nth) {
    for (int PowerDisk::* which : {&PowerDisk::fail_sync, &PowerDisk::fail_write}) {
      CAPTURE(nth);
      PowerDisk disk;
      Prng prng(nth);
      ports::Loaded model;
      ports::Loaded with_failed;
      {
        OpenStore store("", {.dir = "", .post = {}, .disk = &disk});
        disk.*which = nth;
        disk.surviving_writes = nth % 2;
        Status status;
        for (int number = 0; number < 40 && status.ok(); ++number) {
          model = with_failed;
          const ports::Batch batch = random_batch(model, prng);
          apply_to(with_failed, batch);
          status = store.write(batch);
        }
        REQUIRE_FALSE(status.ok());
        CHECK(status.error().code == Errc::kIo);
        // The disk works again, and this batch fits any log.
        const size_t operations = disk.trace.operations.size();
        ports::Batch valid;
        valid.records["after"] = "the failure";
        status = store.write(valid);
        REQUIRE_FALSE(status.ok());
        CHECK(status.error().code == Errc::kIo);
        store.store.reset();
        CHECK(disk.trace.operations.size() == operations);
      }
      REQUIRE(disk.probe().ok());
      const auto loaded = try_load("", {.dir = "", .post = {}, .disk = &disk});
      REQUIRE(loaded.ok());
      // A batch whose sync failed may or may not be there.
      CHECK((same(*loaded, model) || same(*loaded, with_failed)));
    }
  }
}

TEST_CASE("a full disk is one clear error, and the store opens again when there is space") {
  PowerDisk disk;
  StoreOptions options;
  options.disk = &disk;
  ports::Loaded model;
  {
    OpenStore store("", options);
    disk.capacity_bytes = 300'000;
    Status status;
    for (uint64_t index = 1; status.ok(); ++index) {
      const ports::Batch batch = entries(index, index, 1, 5000);
      status = store.write(batch);
      if (status.ok()) apply_to(model, batch);
    }
    CHECK(status.error().message.find("full") != std::string::npos);
    CHECK(model.entries.size() > 5);
  }
  disk.capacity_bytes = 0;
  OpenStore store("", options);
  // The failed batch was not acknowledged, so it may or may not be there.
  REQUIRE(store.loaded.entries.size() >= model.entries.size());
  store.loaded.entries.resize(model.entries.size());
  CHECK(store.loaded.entries == model.entries);
}

TEST_CASE("a failed store can be reopened in place, with all acknowledged writes") {
  for (const bool full : {true, false}) {
    CAPTURE(full);
    PowerDisk disk;
    StoreOptions options;
    options.disk = &disk;
    OpenStore store("", options);
    ports::Loaded model;
    if (full)
      disk.capacity_bytes = 300'000;
    else
      disk.fail_sync = 20;
    Status status;
    for (uint64_t index = 1; status.ok(); ++index) {
      const ports::Batch batch = entries(index, index, 1, 5000);
      status = store.write(batch);
      if (status.ok()) apply_to(model, batch);
    }
    disk.capacity_bytes = 0;
    disk.fail_sync = 0;
    // The callback of reopen() runs after the failures of earlier writes.
    std::vector<int> order;
    store->write(entries(9, 9, 1), [&](const Status& failed) {
      CHECK_FALSE(failed.ok());
      order.push_back(1);
    });
    ports::Loaded found;
    store->reopen([&](Result<ports::Loaded> loaded) {
      REQUIRE(loaded.ok());
      found = *loaded;
      order.push_back(2);
    });
    store.loop.run_until([&] { return order.size() == 2; });
    CHECK(order == std::vector<int>{1, 2});
    REQUIRE(found.entries.size() >= model.entries.size());
    const uint64_t next = last_index(found) + 1;
    found.entries.resize(model.entries.size());
    CHECK(found.entries == model.entries);
    CHECK(store.write(entries(next, next, 1)).ok());
  }
}

TEST_CASE("a store that cannot be made writable is loaded, and takes writes when there is space") {
  const Sample sample = crashed_sample(5000);
  PowerDisk disk(sample.files);
  disk.capacity_bytes = 1;
  OpenStore store("", {.dir = "", .post = {}, .disk = &disk});
  CHECK(same(store.loaded, sample.content));
  CHECK(store.write(entries(71, 71, 4)).error().message == "the data disk is full");
  disk.capacity_bytes = 0;
  std::optional<ports::Loaded> found;
  store->reopen([&](Result<ports::Loaded> loaded) { found = std::move(loaded).value(); });
  store.loop.run_until([&] { return found.has_value(); });
  CHECK(same(*found, sample.content));
  CHECK(store.write(entries(71, 71, 4)).ok());
}

TEST_CASE("the log does not grow on a disk that is nearly full") {
  PowerDisk disk;
  ports::Loaded loaded;
  const auto store = open_on(disk, loaded).value();
  disk.capacity_bytes = disk.used_bytes() + 200'000;
  for (int number = 0; number < 100; ++number) {
    ports::Batch batch;
    batch.records["count"] = std::to_string(number);
    REQUIRE(store->commit({&batch}).ok());
    if (store->wants_checkpoint()) REQUIRE(store->checkpoint().ok());
  }
  CHECK(disk.files[kLogFile].size() == CommitLog::kMinBytes);
}

TEST_CASE("a log that fails to grow frees the space again") {
  PowerDisk disk;
  CommitLog log(disk, 4096, CommitLog::kMinBytes);
  disk.fail_write = 2;
  CHECK_FALSE(log.reserve().ok());
  CHECK(disk.used_bytes() == 0);
}

TEST_CASE("the probe needs space that it can really allocate, whatever the file system reports") {
  const TempDir dir;
  DirectoryDisk disk(dir.path());
  rlimit before{};
  REQUIRE(getrlimit(RLIMIT_FSIZE, &before) == 0);
  const rlimit small{512 << 10, before.rlim_max};
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  REQUIRE(setrlimit(RLIMIT_FSIZE, &small) == 0);
  const Status limited = disk.probe();
  REQUIRE(setrlimit(RLIMIT_FSIZE, &before) == 0);
  static_cast<void>(std::signal(SIGXFSZ, handler));
  CHECK_FALSE(limited.ok());
  CHECK(disk.probe().ok());
  CHECK_FALSE(disk.exists("probe").value());
}

TEST_CASE("one unreadable superblock is harmless, two are a failing disk") {
  const Sample sample = crashed_sample();
  for (const uint64_t at : {0u, kMaxAlignmentBytes}) {
    PowerDisk disk(sample.files);
    disk.fail_reads = -1;
    disk.unreadable = {{kPagesFile, at}};
    ports::Loaded loaded;
    REQUIRE(open_on(disk, loaded).ok());
    CHECK(same(loaded, sample.content));
    disk.unreadable.emplace(kPagesFile, kMaxAlignmentBytes - at);
    CHECK(open_on(disk, loaded).error().code == Errc::kIo);
  }
}

TEST_CASE("one unreadable unit of the log is reported as damage") {
  const Sample sample = crashed_sample();
  const std::string& log = sample.files.at(kLogFile);
  const size_t last = log.rfind(log.substr(0, Epoch::kIdBytes)) / 4096 * 4096;
  for (const size_t at : {last - 4096, last, last + 4096, log.size() - 4096}) {
    CAPTURE(at);
    PowerDisk disk(sample.files);
    disk.fail_reads = -1;
    disk.unreadable = {{kLogFile, at + 512}};
    ports::Loaded loaded;
    const auto store = open_on(disk, loaded);
    REQUIRE(store.ok());
    CHECK((*store)->notices().at(0).find("unreadable at byte " + std::to_string(at)) !=
          std::string::npos);
    ports::Loaded expected = sample.content;
    if (at == last) expected.entries.pop_back();
    CHECK(same(loaded, expected));
  }
}

TEST_CASE("a disk that fails for a moment, or in more than one unit, loses no commit") {
  const Sample sample = crashed_sample();
  for (const int fail_reads : {1, 2, 3, -1}) {
    CAPTURE(fail_reads);
    PowerDisk disk(sample.files);
    for (uint64_t at = 0; at < CommitLog::kMinBytes; at += 4096)
      disk.unreadable.emplace(kLogFile, at);
    disk.fail_reads = fail_reads;
    disk.fail_probe = fail_reads == 2;  // the failure lasts between the two reads
    ports::Loaded loaded;
    const auto store = open_on(disk, loaded);
    REQUIRE(store.ok() == (fail_reads == 1));
    if (store.ok()) {
      CHECK((*store)->notices().empty());
      CHECK(same(loaded, sample.content));
    } else {
      CHECK(store.error().code == Errc::kIo);
      CHECK(disk.files == sample.files);
    }
  }
}

}  // namespace es::store
