// The counters of a block device, in the formats of several kernels.

#include "platform/linux/os/block_device.h"

#include <sys/mman.h>

#include "doctest/doctest.h"
#include "platform/linux/os/file.h"

namespace es::os {
namespace {

TEST_CASE("a completed discard shows that a device works, but is not a written byte") {
  const struct {
    const char* text;
    uint64_t completed_writes;
    uint64_t discard_ms;
  } cases[] = {{"  7 0 56 3  20 0 160 9  1 12 12\n", 20, 0},
               {"  7 0 56 3  20 0 160 9  1 12 12  5 0 90000 700\n", 25, 700},
               {"  7 0 56 3  20 0 160 9  1 12 12  6 0 90000 800  2 1\n", 26, 800}};
  for (const auto& one : cases) {
    CAPTURE(one.text);
    const FileHandle file(memfd_create("stat", 0));
    REQUIRE(write_all(file.get(), one.text));
    const BlockCounters counters = read_block_counters(file.proc_path()).value_or(BlockCounters());
    CHECK(counters.completed_writes == one.completed_writes);
    CHECK(counters.discard_ms == one.discard_ms);
    CHECK(counters.written_bytes == 160 * 512);
  }
}

}  // namespace
}  // namespace es::os
