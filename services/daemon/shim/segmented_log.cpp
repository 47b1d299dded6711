#include "services/daemon/shim/segmented_log.h"

#include "services/daemon/shim/system_call.h"

namespace es::daemon::shim {

namespace {

constexpr size_t kFrameOverhead = 24 + 1;  // "0000000000.000000000 oF " and the newline
constexpr const char* kLostEndFile = "lost";

Text<32> segment_name(uint64_t start) {
  Text<32> name;
  name.add("log.");
  name.add_number(start, 16, 16);
  return name;
}

}  // namespace

bool SegmentedLog::open(int directory, const Options& options) {
  directory_ = directory;
  segment_bytes_ = options.segment_bytes;
  segments_ = options.segments;
  fd_ = -1;
  if (segments_ == 0) return true;
  const int lost = open_at(directory_, kLostEndFile, O_RDONLY);
  has_lost_end_ = lost >= 0;
  if (has_lost_end_) close(lost);
  start_count_ = options.old_segment_count;
  memcpy(starts_, options.old_segments, sizeof starts_);
  if (start_count_ > 0) continue_segment();
  if (fd_ < 0) start_segment();
  return options.journal_fields == nullptr || journal_.open(options.journal_fields);
}

void SegmentedLog::continue_segment() {
  offset_ = starts_[start_count_ - 1];
  fd_ = open_at(directory_, segment_name(offset_).c_string(), O_WRONLY);
  const long size = fd_ < 0 ? -1 : seek_to_end(fd_);
  if (size < 0) {
    // No segment is larger, so the next one cannot overlap it.
    offset_ += segment_bytes_;
    return;
  }
  size_ = static_cast<size_t>(size);
  offset_ += size_;
}

// Removes the oldest file first, because the disk may be full.
void SegmentedLog::start_segment() {
  if (fd_ >= 0) close(fd_);
  while (start_count_ >= segments_) {
    unlink_at(directory_, segment_name(starts_[0]).c_string());
    memmove(starts_, starts_ + 1, --start_count_ * sizeof starts_[0]);
  }
  size_ = 0;
  fd_ = open_at(directory_, segment_name(offset_).c_string(), O_WRONLY | O_CREAT | O_TRUNC, 0640);
  if (fd_ >= 0) starts_[start_count_++] = offset_;
}

void SegmentedLog::append(char stream, bool complete, int64_t time_ns, Bytes text) {
  journal_.send(stream, complete, text);
  if (pending_.available() < text.size + kFrameOverhead) flush();
  if (has_lost_end_ && pending_.bytes().size == 0) {
    add_frame('e', true, time_ns, bytes_of("edgeswarm: output was lost: it could not be written"));
    notice_bytes_ = pending_.bytes().size;
  }
  add_frame(stream, complete, time_ns, text);
}

void SegmentedLog::add_frame(char stream, bool complete, int64_t time_ns, Bytes text) {
  const uint64_t time = time_ns < 0 ? 0 : static_cast<uint64_t>(time_ns);
  pending_.add_number(time / 1'000'000'000, 10, 10);
  pending_.add('.');
  pending_.add_number(time % 1'000'000'000, 10, 9);
  pending_.add(' ');
  pending_.add(stream);
  pending_.add(complete ? 'F' : 'P');
  pending_.add(' ');
  pending_.add(text);
  pending_.add('\n');
}

void SegmentedLog::flush() {
  const Bytes frames = pending_.bytes();
  pending_.clear();
  if (frames.size == 0 || segments_ == 0) return;
  if (fd_ < 0 || (size_ > 0 && size_ + frames.size > segment_bytes_)) start_segment();
  const long written = write(fd_, frames.data, frames.size);
  if (written == static_cast<long>(frames.size)) {
    size_ += frames.size;
    offset_ += frames.size;
    if (has_lost_end_) unlink_at(directory_, kLostEndFile);
    has_lost_end_ = false;
    return;
  }
  // Remove an incomplete frame: the next one would be appended to it.
  if (written > 0) {
    truncate(fd_, size_);
    seek(fd_, size_);
  }
  lost_bytes_ += frames.size - (has_lost_end_ ? notice_bytes_ : 0);
  // An empty file usually fits on a full disk.
  if (!has_lost_end_) close(open_at(directory_, kLostEndFile, O_WRONLY | O_CREAT, 0640));
  has_lost_end_ = true;
}

}  // namespace es::daemon::shim
