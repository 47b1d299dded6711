// The queue between a node and its store: order, merging of writes, bounds, and a store whose queue
// is full.

#include "core/node/storage/write_queue.h"

#include <doctest.h>

#include <algorithm>

#include "tests/unit/node/lone_manager.h"

namespace es::node {

namespace {

const Error kQueueFull{Errc::kLimit, "the store's queue is full"};

ports::Batch entry(uint64_t index, size_t bytes = 10) {
  ports::Batch batch;
  batch.entries.push_back({index, 1, 0, std::string(bytes, 'x')});
  return batch;
}

struct Bench {
  std::vector<Persist> advance() {
    Effects out;
    Step step{now, {}, {}, prng, out, {}};
    queue.advance(step);
    std::vector<Persist> persists;
    for (Effect& effect : out.list) persists.push_back(std::move(std::get<Persist>(effect)));
    return persists;
  }
  // Raft's batches that this result completes.
  std::vector<uint64_t> done(uint64_t id, const Status& status = {}) {
    std::vector<uint64_t> completed;
    for (const WriteQueue::Completion& one : queue.done(now, id, status)) {
      completed.insert(completed.end(), one.raft_batches.begin(), one.raft_batches.end());
    }
    return completed;
  }

  Prng prng{1};
  Instant now{0};
  WriteQueue queue;
};

using Numbers = std::vector<uint64_t>;

}  // namespace

TEST_CASE("writes leave in order, two at a time, and waiting ones are merged") {
  Bench bench;
  for (uint64_t index = 1; index <= 5; ++index) {
    bench.queue.add(entry(index), index);
    if (index > 2) continue;
    REQUIRE(bench.advance().size() == 1);
  }
  CHECK(bench.advance().empty());
  CHECK(bench.queue.waiting() == 1);
  CHECK(bench.done(1) == Numbers{1});
  const auto joined = bench.advance();
  REQUIRE(joined.size() == 1);
  CHECK(joined[0].batch.entries.size() == 3);
  CHECK(bench.done(2) == Numbers{2});
  CHECK(bench.done(3) == Numbers{3, 4, 5});
  CHECK(bench.queue.waiting_bytes() == 0);
}

TEST_CASE("batches are only merged if the order of their steps allows it") {
  const auto with = [](auto change) {
    ports::Batch batch;
    change(batch);
    return batch;
  };
  const ports::Batch alone[] = {
      with([](ports::Batch& batch) { batch.reset_log = true; }),
      with([](ports::Batch& batch) { batch.truncate_from = 3; }),
      with([](ports::Batch& batch) { batch.compact_to = 3; }),
      with([](ports::Batch& batch) { batch.snapshot = ports::StoredSnapshot{}; })};
  for (const ports::Batch& one : alone) {
    Bench bench;
    bench.queue.add(entry(1));
    bench.queue.add(one);
    CHECK(bench.queue.waiting() == 2);
  }
  Bench bench;
  bench.queue.add(alone[2]);
  bench.queue.add(entry(4));
  CHECK(bench.queue.waiting() == 2);
}

TEST_CASE("a write that the store refused is repeated with all later ones, in order") {
  for (const bool first_completes_first : {false, true}) {
    CAPTURE(first_completes_first);
    Bench bench;
    bench.queue.add(entry(1), 1);
    REQUIRE(bench.advance().size() == 1);
    bench.queue.add(entry(2), 2);
    REQUIRE(bench.advance().size() == 1);
    bench.queue.add(entry(3), 3);
    // The refusal of the second write may come before the result of the first.
    if (first_completes_first) CHECK(bench.done(1) == Numbers{1});
    CHECK(bench.done(2, kQueueFull) == Numbers{});
    if (!first_completes_first) CHECK(bench.done(1) == Numbers{1});
    CHECK(bench.advance().empty());
    CHECK(bench.queue.next_deadline() == bench.now + kWriteRetryDelay);
    bench.now = bench.now + kWriteRetryDelay;
    const auto again = bench.advance();
    REQUIRE(again.size() == 2);
    CHECK(again[0].batch.entries.at(0).index == 2);
    CHECK(again[1].batch.entries.at(0).index == 3);
    CHECK(bench.done(again[0].id) == Numbers{2});
    CHECK(bench.done(again[1].id) == Numbers{3});
    CHECK(bench.queue.counters().retried == 1);
    CHECK(bench.queue.waiting_bytes() == 0);
  }
}

TEST_CASE("after a store has refused a second write twice, it gets one at a time") {
  Bench bench;
  Numbers completed;
  constexpr uint64_t kCount = 100;
  for (uint64_t index = 1; index <= kCount; ++index) {
    ports::Batch batch = entry(index);
    batch.truncate_from = index;  // cannot be merged with others
    bench.queue.add(std::move(batch), index);
  }
  for (int turn = 0; turn < 500 && completed.size() < kCount; ++turn) {
    const auto persists = bench.advance();
    if (persists.empty()) bench.now = bench.queue.next_deadline();
    for (size_t i = 0; i < persists.size(); ++i) {
      for (const uint64_t batch : bench.done(persists[i].id, i == 0 ? Status() : kQueueFull))
        completed.push_back(batch);
    }
  }
  REQUIRE(completed.size() == kCount);
  CHECK(std::is_sorted(completed.begin(), completed.end()));
  CHECK(bench.queue.counters().retried == 2);
  // After all writes are done, two may be on their way at once again.
  for (const uint64_t index : {kCount + 1, kCount + 2}) {
    bench.queue.add(entry(index), index);
    CHECK(bench.advance().size() == 1);
  }
}

TEST_CASE("a write that succeeded after a refused one is repeated after that one") {
  Bench bench;
  bench.queue.add(entry(1), 1);
  bench.advance();
  bench.queue.add(entry(2), 2);
  bench.advance();
  CHECK(bench.done(1, kQueueFull) == Numbers{});
  CHECK(bench.done(2) == Numbers{});
  bench.now = bench.now + kWriteRetryDelay;
  const auto again = bench.advance();
  REQUIRE(again.size() == 2);
  CHECK(again[0].batch.truncate_from == 1);
  CHECK(again[1].batch.truncate_from == 2);
}

TEST_CASE(
    "the queue reports when too much waits, and two pending writes never fill a store's queue") {
  Bench bench;
  bench.queue.add(entry(1, kMaxWriteBytesInFlight));
  bench.queue.add(entry(2, kMaxWriteBytesInFlight));
  CHECK(bench.queue.is_full());
  CHECK(bench.advance().size() == 1);
  CHECK(bench.queue.is_full());
  bench.done(1);
  CHECK(bench.advance().size() == 1);
  CHECK_FALSE(bench.queue.is_full());
  for (uint64_t index = 3; !bench.queue.is_full(); ++index) {
    ports::Batch batch;
    batch.truncate_from = index;  // cannot be merged with others
    bench.queue.add(std::move(batch));
  }
  CHECK(bench.queue.waiting() == kMaxWaitingWrites);
}

TEST_CASE("a manager survives a store with a full queue, whatever the order of the results") {
  for (const bool refusal_overtakes : {false, true}) {
    CAPTURE(refusal_overtakes);
    LoneManager manager;
    manager.complete_writes();
    REQUIRE(manager.node->leads());
    manager.create_service("a");
    REQUIRE(manager.writes.size() == 1);
    const uint64_t one = manager.take_write();
    if (refusal_overtakes) {
      const raft::Message vote{7, 1, manager.node->replica()->raft().term() + 5,
                               raft::Vote{1000, 1, true}};
      manager.receive(vote);
      REQUIRE(manager.writes.size() == 1);
      manager.step(Persisted{manager.take_write(), kQueueFull});
      manager.step(Persisted{one, {}});
    } else {
      manager.step(Persisted{one, kQueueFull});
    }
    manager.run(seconds(60));
    CHECK_FALSE(manager.node->replica()->raft().has_failed());
    CHECK(manager.node->leads());
    CHECK(manager.results == 1);
    manager.create_service("b");
    manager.run(seconds(1));
    CHECK(manager.results == 2);
    CHECK(manager.node->tables()->service_by_name("b") != nullptr);
  }
}

TEST_CASE("while too much waits for the disk, commands wait, too, and none is refused or lost") {
  LoneManager manager;
  manager.complete_writes();
  constexpr int kCount = 20;
  for (int i = 0; i < kCount; ++i) manager.create_service("s" + std::to_string(i), 300'000);
  size_t most = 0;
  for (int turn = 0; turn < 5'000 && manager.results < kCount; ++turn) {
    most = std::max(most, manager.node->writes().waiting_bytes());
    manager.write_one();
  }
  CHECK(manager.results == kCount);
  CHECK(manager.refusals == 0);
  CHECK(most <= kMaxWaitingWriteBytes + (8u << 20));
  for (int i = 0; i < kCount; ++i) {
    CHECK(manager.node->tables()->service_by_name("s" + std::to_string(i)) != nullptr);
  }
}

}  // namespace es::node
