#pragma once
// PackWriter: writes a pack from front to back. A thread of its own compresses the blocks, writes
// them at the pace of the disk, and then enters their places in the layer's extents.

#include <cstdint>
#include <string>
#include <vector>

#include "platform/linux/layers/bounded_queue.h"
#include "platform/linux/layers/layer_limits.h"
#include "platform/linux/layers/squashfs.h"
#include "platform/linux/os/background_thread.h"
#include "platform/linux/os/write_pacer.h"

namespace es::layers {

// All functions can fail with kIo and kLimit, also for an earlier block.
class PackWriter {
 public:
  // Pre: `file` is empty. All arguments outlive the writer.
  PackWriter(int file, PackId pack, ExtentTable& extents, const LayerLimits& limits)
      : file_(file), pack_(pack), extents_(extents), space_(file, limits) {}
  ~PackWriter() { blocks_.close(unavailable("the layer was given up")); }

  Status start();
  // Stores the bytes of the extent `first_extent + number`. Pre: the table has it. The extents of a
  // file come in their order, without other calls between them.
  Status write(uint32_t first_extent, uint32_t number, std::string_view bytes);
  // Writes the block that small files share, even if it is not full.
  Status flush_fragment();

  struct Finished {
    uint64_t checksum = 0;  // see PackReader::checksum_of_tables()
    bool is_exact = true;   // see SquashfsTables
  };
  // Writes the tables. Does not sync the file.
  Result<Finished> finish(const LayerTree& tree);

 private:
  struct Part {
    uint32_t extent = 0;
    uint32_t object = 0;
    uint32_t offset = 0;
  };
  struct Block {
    std::string bytes;
    std::vector<Part> parts;
    bool is_fragment = false;
  };
  Status write_blocks();
  Status append(std::string_view bytes);

  const int file_;
  const PackId pack_;
  ExtentTable& extents_;
  Block fragment_{{}, {}, true};
  BoundedQueue<Block> blocks_{8};
  // The thread has these four until it has ended.
  SpaceGuard space_;
  os::WritePacer pacer_;
  uint64_t position_ = 0;
  Status written_;
  os::BackgroundThread thread_;  // last: it ends first
};

}  // namespace es::layers
