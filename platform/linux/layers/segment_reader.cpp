#include "platform/linux/layers/segment_reader.h"

#include <algorithm>

namespace es::layers {

namespace {

constexpr uint64_t kMaxSegments = kMaxArchiveBytes / kSegmentBytes + 1;

struct FileRange {
  TarSteps::Step step;
  uint64_t file_offset = 0;
  size_t segment_offset = 0;
  size_t size = 0;
};

// Where the border for the archive's offset `border` lies in a step that begins at `offset`.
uint64_t border_in(const TarSteps::Step& step, uint64_t offset, uint64_t border) {
  const uint64_t unit = step.is_file ? kFileChunkBytes : 1;
  return border <= offset ? 0 : std::min((border - offset + unit - 1) / unit * unit, step.size);
}

}  // namespace

// Whatever can be read of an unfinished layer is final, because an extent gets its position only
// when its bytes are there.
Result<Segment> SegmentReader::read(uint64_t number) {
  auto segment = assemble(std::min(number, kMaxSegments));
  steps_->release_buffers();
  if (is_complete_ || (segment.ok() && !segment->is_last)) return segment;
  return unavailable("this part of the layer is not written yet");
}

Result<Segment> SegmentReader::assemble(uint64_t number) {
  const uint64_t begin = number * kSegmentBytes;
  const uint64_t end = begin + kSegmentBytes;
  auto [position, offset] =
      checkpoints_[std::min(static_cast<size_t>(number), checkpoints_.size() - 1)];
  steps_->seek(position);
  Segment segment;
  segment.bytes.reserve(kMaxFrameBytes);  // also for what encode_frame() appends
  std::vector<FileRange> ranges;
  for (TarSteps::Step step; offset < end; offset += step.size) {
    position = steps_->position();
    ES_TRY(const bool has_step, steps_->next(step));
    segment.is_last = !has_step;
    if (!has_step) break;
    while (uint64_t{checkpoints_.size()} * kSegmentBytes < std::min(offset + step.size, end + 1))
      checkpoints_.push_back({position, offset});
    const uint64_t from = border_in(step, offset, begin);
    const auto size = static_cast<size_t>(border_in(step, offset, end) - from);
    if (size == 0) continue;
    const size_t at = segment.bytes.size();
    segment.bytes.resize(at + size);
    if (step.is_file)
      ranges.push_back({step, from, at, size});
    else
      ES_CHECK(steps_->read(step, from, &segment.bytes[at], size));
  }
  if (segment.is_last && !is_complete_) return segment;
  // If the segment is not written yet, its last byte fails before all others are decompressed.
  if (!is_complete_ && !ranges.empty()) {
    char byte = 0;
    const FileRange& last = ranges.back();
    ES_CHECK(steps_->read(last.step, last.file_offset + last.size - 1, &byte, 1));
  }
  for (const FileRange& range : ranges) {
    ES_CHECK(steps_->read(range.step, range.file_offset, &segment.bytes[range.segment_offset],
                          range.size));
    segment.add_chunks(range.segment_offset, range.segment_offset + range.size);
  }
  return segment;
}

}  // namespace es::layers
