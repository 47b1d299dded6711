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
  CHECK(parts.disk.hang_deadline() == parts.step.now + kDiskTimeout);
  parts.wait(kDiskTimeout);
  parts.disk.detect_hang(parts.step);
  CHECK(parts.disk.hangs());
  parts.finish_writes();  // the late one
  CHECK(parts.disk.hangs());
  parts.finish_writes();
  CHECK_FALSE(parts.disk.hangs());
  CHECK(parts.logged("the data disk") == 2);
}

}  // namespace es::node
