#pragma once
// A volume and its mirror, whose passes follow events.

#include "platform/linux/mirrors/file_events.h"
#include "tests/unit/linux_mirrors/trees.h"
#include "tests/unit/skip.h"

namespace es::mirrors {

// Counts as large whatever it has.
struct LargeTree : MirroredTree {
  LargeTree() {
    forget_index();
    settling_delay = milliseconds(20);  // above a tick of the kernel
    const auto events = FileEvents::open(layers::RootedDir::open(source).value());
    is_skipped = skipped_unless(events.ok(), "the kernel has no events for this file system");
  }
  void forget_index() {
    index = {.large_bytes = 0};
    index.files.max_block_hash_bytes = 0;
  }
  void settle() {
    do REQUIRE(pass() == "ok");
    while (index.files.untrusted().size() > 0);
  }
  // Returns the scan that a frozen round would make now. The next round walks.
  Scan frozen_scan() {
    Scan scan =
        scan_tree(layers::RootedDir::open(source).value(), index, {.is_last = true}, cancellation)
            .value();
    index.needs_walk = true;
    return scan;
  }

  bool is_skipped = false;
};

}  // namespace es::mirrors
