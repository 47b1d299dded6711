#pragma once
// SegmentReader: reads the segments of an unpacked layer, in any order. It holds two descriptors,
// and 16 bytes for each segment that it has passed. Use it from one thread at a time.
//
// It reads only regular files inside the layer's directory. Like LayerArchive, it returns wrong
// bytes if a later entry has replaced a file, or if the disk has changed one.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "platform/linux/layers/segment.h"
#include "platform/linux/layers/tar_split.h"

namespace es::layers {

class SegmentReader {
 public:
  // For a layer that unpack_blob() is writing to `directory` on another thread; stored layers are
  // opened by LayerStore::layer_segments(). The reader stays valid when the layer is moved into the
  // store or removed. But it never learns that the layer is complete, so it never returns the last
  // segment: open the stored layer for that. Errors: kUnavailable if unpacking has not begun.
  static Result<std::unique_ptr<SegmentReader>> open_unfinished(const std::string& directory);

  SegmentReader(TarSplitReader steps, bool is_complete)
      : steps_(std::move(steps)), is_complete_(is_complete) {}

  // A number after the last segment gives an empty segment with `is_last`. Errors: kCorrupt; for an
  // unfinished layer kUnavailable instead, which is cheap and means: try again later.
  Result<Segment> read(uint64_t number);

 private:
  // A step of the tar-split metadata that begins at or before the start of a segment.
  struct Checkpoint {
    uint64_t position = 0;  // in the metadata
    uint64_t offset = 0;    // in the archive
  };
  Result<Segment> assemble(uint64_t number);

  TarSplitReader steps_;
  bool is_complete_;
  std::vector<Checkpoint> checkpoints_{Checkpoint{}};  // by segment number
};

}  // namespace es::layers
