#include "platform/linux/layers/segment_reader.h"

#include <algorithm>

#include "platform/linux/layers/layer_unpacker.h"

namespace es::layers {

namespace {

// Bounds the checkpoints. Above what LayerLimits::max_bytes and the tar-split metadata allow.
constexpr uint64_t kMaxSegments = (uint64_t{16} << 30) / kSegmentBytes;

struct FileRange {
  std::string path;
  uint64_t file_offset = 0;
  size_t segment_offset = 0;
  size_t size = 0;
};

// Where the border for the archive's offset `border` lies in a step that begins at `offset`.
uint64_t border_in(const TarSplitReader::Step& step, uint64_t offset, uint64_t border) {
  const uint64_t unit = step.is_file ? kFileChunkBytes : 1;
  return border <= offset ? 0 : std::min((border - offset + unit - 1) / unit * unit, step.size);
}

Error not_unpacked_yet() { return unavailable("this part of the layer is not unpacked yet"); }

}  // namespace

Result<std::unique_ptr<SegmentReader>> SegmentReader::open_unfinished(
    const std::string& directory) {
  UnpackedLayer layer;
  layer.directory = directory;
  auto steps = TarSplitReader::open(directory, layer.tar_split_path());
  if (!steps.ok()) return not_unpacked_yet();
  return std::make_unique<SegmentReader>(std::move(*steps), false);
}

// The unpacker writes the metadata and each file from start to end. So whatever can be read of an
// unfinished layer is final.
Result<Segment> SegmentReader::read(uint64_t number) {
  auto segment = assemble(std::min(number, kMaxSegments));
  if (is_complete_ || (segment.ok() && !segment->is_last)) return segment;
  return not_unpacked_yet();
}

Result<Segment> SegmentReader::assemble(uint64_t number) {
  const uint64_t begin = number * kSegmentBytes;
  const uint64_t end = begin + kSegmentBytes;
  auto [position, offset] =
      checkpoints_[std::min(static_cast<size_t>(number), checkpoints_.size() - 1)];
  steps_.seek(position);
  Segment segment;
  segment.bytes.reserve(kMaxFrameBytes);  // also for what encode_frame() appends
  std::vector<FileRange> ranges;
  for (TarSplitReader::Step step; offset < end; offset += step.size) {
    position = steps_.position();
    ES_TRY(const bool has_step, steps_.next(step));
    segment.is_last = !has_step;
    if (!has_step) break;
    while (uint64_t{checkpoints_.size()} * kSegmentBytes < std::min(offset + step.size, end + 1))
      checkpoints_.push_back({position, offset});
    const uint64_t from = border_in(step, offset, begin);
    const auto size = static_cast<size_t>(border_in(step, offset, end) - from);
    if (size == 0) continue;
    const size_t at = segment.bytes.size();
    segment.bytes.resize(at + size);
    if (step.is_file) {
      ranges.push_back({step.text, from, at, size});
    } else if (from < step.text.size()) {
      step.text.copy(&segment.bytes[at], size, static_cast<size_t>(from));
    }
  }
  if (segment.is_last && !is_complete_) return segment;
  // The last file first: if the segment is not unpacked yet, this fails before the others are read.
  for (size_t i = ranges.size(); i-- > 0;) {
    const FileRange& range = ranges[i];
    if (pread(steps_.open_file(range.path).get(), &segment.bytes[range.segment_offset], range.size,
              static_cast<off_t>(range.file_offset)) != static_cast<ssize_t>(range.size))
      return corrupt("cannot read " + range.path + " in a layer");
  }
  for (const FileRange& range : ranges)
    segment.add_chunks(range.segment_offset, range.segment_offset + range.size);
  return segment;
}

}  // namespace es::layers
