#pragma once
// TarSegmenter: cuts the tar archive of a layer into segments (segment.h) without unpacking it. It
// finds the same chunks as a node that has stored the layer.

#include <cstdint>
#include <deque>
#include <string>

#include "platform/linux/layers/segment.h"
#include "platform/linux/layers/tar_reader.h"

namespace es::layers {

class TarSegmenter final : private ByteSource {
 public:
  explicit TarSegmenter(ByteSource& tar) : tar_(&tar) {}

  // Pre: no earlier segment was the last one. Errors: kInvalid, kLimit; those of the source.
  Result<Segment> next_segment();

 private:
  struct Range {
    uint64_t begin = 0;  // offsets in the archive
    uint64_t end = 0;
  };
  // Passes the archive to `reader_`, and keeps a copy.
  Result<std::string_view> next() override;
  Status advance();

  ByteSource* tar_;
  TarReader reader_{*this};
  enum class State { kHeader, kContent, kPadding, kEnd } state_ = State::kHeader;
  std::string buffer_;
  uint64_t offset_ = 0;        // of `buffer_` in the archive
  uint64_t parsed_bytes_ = 0;  // `files_` has all contents that begin before this offset
  std::deque<Range> files_;    // contents that are not in a segment yet
};

}  // namespace es::layers
