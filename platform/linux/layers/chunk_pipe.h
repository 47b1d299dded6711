#pragma once
// ChunkPipe: passes bytes from the event loop to a worker thread, with a size limit. The loop stops
// reading from the network while the pipe is full, and the worker waits while it is empty. Either
// end can abort.

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <string>

#include "platform/linux/layers/byte_source.h"

namespace es::layers {

class ChunkPipe final : public ByteSource {
 public:
  // The high-water mark, which bounds the memory of an upload. The low-water mark is half of it.
  static constexpr size_t kMaxBytes = 1 << 20;

  // `drained` is called on the worker's thread when a full pipe has space again, and by
  // close_reader().
  explicit ChunkPipe(std::function<void()> drained) : drained_(std::move(drained)) {}

  // Always takes the chunk. Returns false if the pipe is full now. Drops the chunk after
  // close_reader().
  bool push(std::string chunk);
  // Marks the end of the stream.
  void finish();
  // The sender is gone: passes the error to the reader.
  void abort(Error why);

  // For the worker.
  Result<std::string_view> next() override;
  // Drops the content, and all further chunks.
  void close_reader();

 private:
  std::function<void()> drained_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::string> chunks_;  // guarded by mutex_, like those below
  size_t bytes_ = 0;
  bool finished_ = false;
  bool reader_closed_ = false;
  bool was_full_ = false;
  std::optional<Error> error_;
  std::string current_;  // only for the worker
};

}  // namespace es::layers
