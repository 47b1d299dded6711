#include "core/node/storage/disk_monitor.h"

#include "tests/unit/node/node_parts.h"

namespace es::node {

TEST_CASE("a failed disk is checked with backoff, and each cause is logged once") {
  NodeParts parts;
  const Error full{Errc::kIo, "no space"};
  parts.membership.advance(parts.step.now);
  parts.finish_writes(full);
  REQUIRE(parts.disk.error() == "no space");
  for (const int64_t backoff_ms : {500, 1'000, 2'000, 4'000, 4'000}) {
    CHECK((parts.disk.next_deadline() - parts.step.now).ms() == backoff_ms);
    parts.wait(milliseconds(backoff_ms));
    parts.disk.advance(parts.step);
    CHECK(parts.take<ReopenStore>().size() == 1);
    CHECK(parts.disk.next_deadline() == kNever);
    parts.disk.reopened(parts.step, full);
  }
  CHECK(parts.logged("no space") == 1);
  parts.disk.reopened(parts.step, {});
  CHECK_FALSE(parts.disk.error());
  CHECK(parts.logged("the disk works again") == 1);
  CHECK(parts.finish_writes().size() == 1);
}

TEST_CASE("a disk hangs from an overdue write until one finishes in time") {
  NodeParts parts;
  parts.writes.add({});
  parts.disk.advance(parts.step);
  CHECK(parts.disk.hang_deadline() == parts.step.now + kDiskCheckInterval);
  parts.wait(kDiskTimeout);
  parts.disk.detect_hang(parts.step);
  CHECK(parts.disk.hangs());
  parts.finish_writes();  // the late one
  CHECK(parts.disk.hangs());
  parts.finish_writes();
  CHECK_FALSE(parts.disk.hangs());
  CHECK(parts.logged("the data disk") == 2);
}

TEST_CASE("a disk is only busy while its device completes requests, and hangs soon after that") {
  NodeParts parts;
  parts.writes.add({});
  parts.disk.advance(parts.step);
  const auto pass_second = [&](uint64_t completed_writes) {
    parts.wait(seconds(1));
    parts.disk.detect_hang(parts.step);
    REQUIRE(parts.take<CheckDisk>().size() == 1);
    parts.disk.checked(parts.step.now, completed_writes);
  };
  for (uint64_t second = 1; second <= 30; ++second) pass_second(second);
  CHECK_FALSE(parts.disk.error());
  for (int second = 0; second < 4; ++second) pass_second(30);
  CHECK(parts.disk.error() == "the data disk is not responding");
  for (uint64_t second = 35; second <= 36; ++second) pass_second(second);
  CHECK_FALSE(parts.disk.error());
  for (uint64_t second = 37; second <= 60; ++second) pass_second(second);
  CHECK(parts.disk.is_overloaded());
}

}  // namespace es::node
