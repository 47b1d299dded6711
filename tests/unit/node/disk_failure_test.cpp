// A disk that is full or fails, and then works again.

#include <doctest.h>

#include <algorithm>

#include "tests/unit/node/lone_manager.h"

namespace es::node {

namespace {

constexpr const char* kFull = "the data disk is full";
const Error kStillFull{Errc::kIo, kFull};

bool has_logged(const LoneManager& manager, const std::string& what) {
  return std::any_of(manager.lines.begin(), manager.lines.end(),
                     [&](const std::string& line) { return line.find(what) != line.npos; });
}

}  // namespace

TEST_CASE(
    "a manager whose disk is full reports it, stops leading, and recovers when there is room") {
  LoneManager manager;
  manager.complete_writes();
  manager.create_service("kept");
  manager.complete_writes();
  REQUIRE(manager.results == 1);

  manager.create_service("lost");
  manager.create_service("queued");
  const std::string details = std::string(kFull) + " (database: a sentence of SQLite's)";
  manager.fail_write(details);
  CHECK_FALSE(manager.node->leads());
  CHECK(manager.node->disk_error() == details);
  CHECK(manager.refusals == 2);
  CHECK(manager.last_refusal.find(kFull) != std::string::npos);
  manager.create_service("asked while full");
  CHECK(manager.last_refusal == details);

  // The node tries again and again, with backoff.
  for (int attempt = 1; attempt <= 5; ++attempt) {
    manager.run(kMaxReopenBackoff + milliseconds(100));
    REQUIRE(manager.reopens == attempt);
    CHECK(manager.writes.empty());
    manager.step(StoreReopened{kStillFull});
  }
  CHECK(std::count_if(manager.lines.begin(), manager.lines.end(),
                      [](const std::string& line) { return line.find(kFull) != line.npos; }) == 1);
  manager.run(kMaxReopenBackoff + milliseconds(100));
  manager.step(StoreReopened{manager.disk.content()});
  CHECK_FALSE(manager.node->disk_error());
  CHECK(has_logged(manager, "the disk works again"));
  manager.run(seconds(2));
  REQUIRE(manager.node->leads());
  CHECK(manager.node->tables()->service_by_name("kept") != nullptr);
  const int refusals = manager.refusals;
  manager.create_service("after");
  manager.run(seconds(1));
  CHECK(manager.refusals == refusals);
  CHECK(manager.node->tables()->service_by_name("after") != nullptr);
}

TEST_CASE("an unexpected result from the disk changes nothing") {
  LoneManager manager;
  manager.complete_writes();
  manager.step(StoreReopened{manager.disk.content()});
  manager.step(Persisted{1'000'000, Error{Errc::kIo, "late"}});
  CHECK(manager.node->leads());
  CHECK_FALSE(manager.node->disk_error());
}

TEST_CASE("a disk whose syncs take 5 s is out of service until one is quick again") {
  LoneManager manager;
  manager.complete_writes();
  manager.create_service("waits");
  for (int sync = 0; sync < 5; ++sync) {
    REQUIRE_FALSE(manager.writes.empty());
    const auto writes = std::exchange(manager.writes, {});
    manager.now = manager.now + seconds(5);
    manager.step(Tick{});
    for (const Persist& write : writes) manager.step(Persisted{write.id, {}});
    CHECK(manager.node->disk_error() == std::string("the data disk is not responding"));
  }
  CHECK_FALSE(has_logged(manager, "the data disk is responding again"));
  manager.complete_writes();
  CHECK_FALSE(manager.node->disk_error());
  CHECK(manager.writes.empty());
}

TEST_CASE(
    "a disk hangs: waiting clients get an error, later ones do not wait, and work continues "
    "when it responds") {
  LoneManager manager;
  manager.complete_writes();
  manager.create_service("waits");
  REQUIRE(manager.results == 0);
  const auto pass = [&](Duration time) {  // the disk does not respond
    for (const Instant end = manager.now + time; manager.now < end;
         manager.now = manager.now + milliseconds(100))
      manager.step(Tick{});
  };
  pass(kDiskTimeout - seconds(1));
  CHECK_FALSE(manager.node->disk_error());
  CHECK(manager.refusals == 0);
  pass(seconds(2));
  CHECK(manager.node->disk_error() == std::string("the data disk is not responding"));
  CHECK(manager.refusals == 0);
  manager.create_service("asked meanwhile");
  CHECK(manager.refusals == 1);
  CHECK(manager.last_refusal == "the data disk is not responding");
  pass(kRequestTimeout);
  CHECK(manager.refusals == 2);
  CHECK(manager.last_refusal ==
        std::string("the data disk is not responding. ") + kCheckOutcomeAdvice);
  manager.complete_writes();
  CHECK_FALSE(manager.node->disk_error());
  CHECK(has_logged(manager, "the data disk is responding again"));
  manager.run(seconds(1));
  CHECK(manager.node->tables()->service_by_name("waits") != nullptr);
  CHECK(manager.node->tables()->service_by_name("asked meanwhile") == nullptr);
  manager.create_service("after");
  manager.run(seconds(1));
  CHECK(manager.node->tables()->service_by_name("after") != nullptr);
  CHECK(manager.refusals == 2);
}

TEST_CASE("a disk whose syncs take 3 s is in service, also with two writes in flight") {
  for (const bool has_hung : {false, true}) {
    CAPTURE(has_hung);
    LoneManager manager;
    manager.complete_writes();
    manager.create_service("first");
    const uint64_t term = manager.node->replica()->raft().term();
    manager.receive(raft::Message{7, 1, term + 5, raft::Vote{1000, 1, true}});
    if (has_hung) manager.now = manager.now + kDiskTimeout;
    manager.step(Tick{});
    REQUIRE(manager.writes.size() == 2);
    for (int sync = 0; sync < 20 && !manager.writes.empty(); ++sync) {
      manager.now = manager.now + seconds(3);
      manager.step(Tick{});
      manager.write_one();
    }
    CHECK(manager.writes.empty());
    CHECK_FALSE(manager.node->disk_error());
    CHECK(has_logged(manager, "has not finished a write") == has_hung);
  }
}

}  // namespace es::node
