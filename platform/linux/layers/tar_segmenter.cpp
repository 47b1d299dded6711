#include "platform/linux/layers/tar_segmenter.h"

#include <algorithm>

#include "platform/linux/layers/layer_limits.h"
#include "platform/linux/layers/rooted_dir.h"

namespace es::layers {

// The reader asks for more only when it has used up what it has, except for a part of a header.
Result<std::string_view> TarSegmenter::next() {
  parsed_bytes_ = offset_ + buffer_.size();
  ES_TRY(const std::string_view bytes, tar_->next());
  // The reader returns only after the last of any number of extended headers.
  if (buffer_.size() > 16 * kSegmentBytes) return invalid("the headers of an entry are too long");
  buffer_ += bytes;
  return bytes;
}

// Reads a header, or a part of the archive of the size that the source returns.
Status TarSegmenter::advance() {
  if (state_ == State::kPadding) {
    ES_TRY(const std::string_view bytes, next());
    if (bytes.empty()) state_ = State::kEnd;
    return {};
  }
  if (state_ == State::kContent) {
    ES_TRY(const TarReader::Chunk chunk, reader_.content());
    if (chunk.bytes.empty()) state_ = State::kHeader;
    return {};
  }
  TarEntry entry;
  ES_TRY(const bool has_entry, reader_.next(entry));
  state_ = has_entry ? State::kContent : State::kPadding;
  if (!has_entry) return {};
  ES_TRY(const std::string path, RootedDir::clean(entry.path));
  if (entry.size > LayerLimits().max_bytes) return over_limit("a layer is larger than 8 GiB");
  const bool is_whiteout = path.compare(path.rfind('/') + 1, 4, ".wh.") == 0;
  if (entry.kind != TarEntry::Kind::kFile || entry.offset == 0 || entry.size == 0 || is_whiteout)
    return {};
  files_.push_back({entry.offset, entry.offset + entry.size});
  return {};
}

Result<Segment> TarSegmenter::next_segment() {
  const uint64_t border = (offset_ / kSegmentBytes + 1) * kSegmentBytes;
  while (state_ != State::kEnd && parsed_bytes_ < border + kFileChunkBytes) ES_CHECK(advance());
  const uint64_t available = offset_ + buffer_.size();
  Segment segment;
  segment.is_last = available < border;
  const auto take_until = [&](uint64_t end) {
    const size_t taken = segment.bytes.size();
    if (end > offset_ + taken)
      segment.bytes.append(buffer_, taken, static_cast<size_t>(end - offset_) - taken);
  };
  while (!files_.empty() && files_.front().begin < std::min(border, available)) {
    Range& file = files_.front();
    const uint64_t chunks = (border - file.begin + kFileChunkBytes - 1) / kFileChunkBytes;
    take_until(file.begin);
    const size_t start = segment.bytes.size();
    file.begin = std::min(file.begin + chunks * kFileChunkBytes, file.end);
    take_until(file.begin);
    segment.add_chunks(start, segment.bytes.size());
    if (file.begin == file.end) files_.pop_front();
  }
  take_until(std::min(border, available));
  buffer_.erase(0, segment.bytes.size());
  offset_ += segment.bytes.size();
  return segment;
}

}  // namespace es::layers
