// Writes and syncs that fail, and a disk that is full.

#include <doctest.h>

#include "tests/unit/linux_store/fixture.h"

namespace es::store {

TEST_CASE("slow: a failed sync or write is final, and earlier acknowledged writes survive") {
  for (int nth = 1; nth <= 30; ++nth) {
    for (int PowerDisk::*which : {&PowerDisk::fail_sync, &PowerDisk::fail_write}) {
      CAPTURE(nth);
      PowerDisk disk;
      Prng prng(nth);
      ports::Loaded model;
      bool failed = false;
      {
        StoreOptions options;
        options.disk = &disk;
        OpenStore store("", options);
        disk.*which = nth;
        for (int number = 0; number < 40; ++number) {
          const ports::Batch batch = draw_batch(model, prng);
          const Status status = store.write(batch);
          CHECK_FALSE((failed && status.ok()));
          if (status.ok())
            apply_to(model, batch);
          else
            CHECK(status.error().code == Errc::kIo);
          if (!status.ok() && !failed) break;
        }
        failed = !store.write(entries(9999, 9999, 1)).ok();
        CHECK(failed);
      }
      disk.*which = 0;
      StoreOptions options;
      options.disk = &disk;
      const auto loaded = try_load("", options);
      REQUIRE(loaded.ok());
      // A batch whose sync failed may or may not be there.
      CHECK(last_index(*loaded) >= last_index(model));
    }
  }
}

TEST_CASE("a full disk is one clear error, and the store opens again when there is room") {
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
    // Its answer comes after the failures of earlier writes.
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

TEST_CASE(
    "a store, also of format 1, that cannot be settled is loaded, and takes writes when there is "
    "room") {
  for (const Sample& sample : {crashed_sample(5000), format1_sample("crashed")}) {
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
}

}  // namespace es::store
