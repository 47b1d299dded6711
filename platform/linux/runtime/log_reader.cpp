#include "platform/linux/runtime/log_reader.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <deque>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/runtime/log_files.h"
#include "platform/linux/runtime/log_frame.h"

namespace es::runtime {

namespace {

// Reads bytes of one segment. Errors: kNotFound if the shim has removed it meanwhile, kIo.
Result<std::string> read_segment(const std::string& path, uint64_t from, size_t size) {
  ES_TRY(const os::FileHandle file, os::open_file(path, O_RDONLY));
  if (lseek(file.get(), static_cast<off_t>(from), SEEK_SET) < 0)
    return os::os_error("cannot read " + path);
  return os::read_rest(file.get(), path, size);
}

// Takes the complete frames from `bytes`, which begin at batch.next_offset.
void take_frames(std::string_view bytes, LogReader::Batch& batch) {
  while (auto frame = parse_frame(bytes)) {
    if (frame->line) {
      batch.lines.push_back(std::move(*frame->line));
      batch.lines.back().offset = batch.next_offset;
    }
    batch.next_offset += frame->length;
    bytes.remove_prefix(frame->length);
  }
}

}  // namespace

Result<LogReader::Batch> LogReader::read(uint64_t offset, size_t max_bytes) const {
  ES_ASSERT(max_bytes >= kMinReadBytes);
  Batch batch;
  batch.next_offset = offset;
  const std::vector<uint64_t> starts = segment_starts(directory_);
  if (starts.empty()) return batch;
  if (offset < starts.front()) {
    batch.gap = true;
    batch.next_offset = starts.front();
  }
  auto segment = std::upper_bound(starts.begin(), starts.end(), batch.next_offset) - 1;
  for (size_t left = max_bytes; left >= kMinReadBytes;) {
    const uint64_t begin = batch.next_offset;
    const Result<std::string> bytes =
        read_segment(segment_path(directory_, *segment), begin - *segment, left);
    if (!bytes.ok() && bytes.error().code != Errc::kNotFound) return bytes.error();
    const size_t size = bytes.ok() ? bytes->size() : 0;
    if (bytes.ok()) take_frames(*bytes, batch);
    if (size == left && batch.lines.empty()) {  // not frames; a power cut can leave zeros
      if (batch.next_offset == begin) batch.next_offset += size;
      continue;
    }
    if (size == left || ++segment == starts.end()) break;
    // Continue with the next file. If this one is gone or ends early, so do its lines. A gap is
    // always before the lines of a batch.
    if (batch.next_offset < *segment) {
      if (!batch.lines.empty()) break;
      batch.gap = true;
    }
    batch.next_offset = *segment;
    if (!batch.lines.empty()) left -= size;
  }
  return batch;
}

// A log on disk may be large, so this reads only its end, and more of it if that is not enough.
Result<LogReader::Tail> LogReader::tail(size_t lines) const {
  ES_ASSERT(lines <= kMaxTail);
  ES_TRY(const uint64_t end, log_end(directory_));
  if (lines == 0) return Tail{end, 0};
  const std::vector<uint64_t> starts = segment_starts(directory_);
  const uint64_t first = starts.empty() ? end : starts.front();
  for (uint64_t bytes = 64 << 10;; bytes *= 4) {
    const uint64_t from = end - std::min(end, bytes);
    // Of the last lines. There is one more than needed, because `from` may be inside the first.
    std::deque<uint64_t> begins;
    bool at_line_begin = true;
    for (uint64_t offset = from; offset < end;) {
      ES_TRY(const Batch batch, read(offset));
      if (batch.lines.empty()) break;
      for (const LogLine& line : batch.lines) {
        if (at_line_begin) begins.push_back(line.offset);
        if (begins.size() > lines + 1) begins.pop_front();
        at_line_begin = line.complete;
      }
      offset = batch.next_offset;
    }
    if (begins.size() > lines) return Tail{begins[1], lines};
    if (from > first && bytes >= kMaxTailBytes)
      return Tail{begins.size() > 1 ? begins[1] : from, lines};
    if (from <= first) return Tail{begins.size() == lines ? begins.front() : 0, begins.size()};
  }
}

}  // namespace es::runtime
