#include "platform/linux/layers/chunk_pipe.h"

namespace es::layers {

namespace {
// Small chunks are joined up to this size. Must be well below ChunkPipe::kMaxBytes.
constexpr size_t kMaxJoinedBytes = 64 << 10;
}  // namespace

bool ChunkPipe::push(std::string chunk) {
  const std::lock_guard lock(mutex_);
  // The reader would take an empty chunk for the end.
  if (reader_closed_ || chunk.empty()) return true;
  bytes_ += chunk.size();
  // Joins small chunks, because a chunk of one byte would take as much memory as fifty.
  if (!chunks_.empty() && chunks_.back().size() + chunk.size() <= kMaxJoinedBytes) {
    chunks_.back() += chunk;
  } else {
    chunks_.push_back(std::move(chunk));
  }
  changed_.notify_one();
  // Once the pipe was full, the writer must wait until the reader has freed space, even if a last
  // chunk arrives in between.
  was_full_ = was_full_ || bytes_ >= kMaxBytes;
  return !was_full_;
}

void ChunkPipe::finish() {
  const std::lock_guard lock(mutex_);
  finished_ = true;
  changed_.notify_one();
}

void ChunkPipe::abort(Error why) {
  const std::lock_guard lock(mutex_);
  error_ = std::move(why);
  changed_.notify_one();
}

Result<std::string_view> ChunkPipe::next() {
  bool has_space = false;
  {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return !chunks_.empty() || finished_ || error_; });
    if (error_) return *error_;
    if (chunks_.empty()) return std::string_view();
    current_ = std::move(chunks_.front());
    chunks_.pop_front();
    bytes_ -= current_.size();
    has_space = was_full_ && bytes_ < kMaxBytes / 2;
    if (has_space) was_full_ = false;
  }
  if (has_space) drained_();
  return std::string_view(current_);
}

void ChunkPipe::close_reader() {
  {
    const std::lock_guard lock(mutex_);
    reader_closed_ = true;
    chunks_.clear();
    bytes_ = 0;
  }
  drained_();
}

}  // namespace es::layers
