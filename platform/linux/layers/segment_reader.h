#pragma once
// SegmentReader: reads the segments of a layer, in any order. Between reads, it holds one
// descriptor, and 24 bytes for each segment that it has passed. Use it from one thread at a time.

#include <cstdint>
#include <memory>
#include <vector>

#include "platform/linux/layers/segment.h"
#include "platform/linux/layers/tar_split.h"

namespace es::layers {

class SegmentReader {
 public:
  // Unless `is_complete`, another thread is writing the layer. The reader never learns that it has
  // been verified, so it never returns the last segment: open the complete layer for that.
  SegmentReader(std::unique_ptr<TarSteps> steps, bool is_complete)
      : steps_(std::move(steps)), is_complete_(is_complete) {}

  // A number after the last segment gives an empty segment with `is_last`. Errors: kCorrupt, kIo;
  // for an unfinished layer kUnavailable instead, which is cheap and means: try again later.
  Result<Segment> read(uint64_t number);

 private:
  // A step of the tar-split metadata that begins at or before the start of a segment.
  struct Checkpoint {
    TarSteps::Position position;
    uint64_t offset = 0;  // in the archive
  };
  Result<Segment> assemble(uint64_t number);

  std::unique_ptr<TarSteps> steps_;
  bool is_complete_;
  std::vector<Checkpoint> checkpoints_{Checkpoint{}};  // by segment number
};

}  // namespace es::layers
