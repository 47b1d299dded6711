#pragma once
// StreamDecoder: splits Docker's multiplexed stream ("stdcopy") into frames. The data can arrive in
// chunks of any size. A frame has a header of 8 bytes (stream, 3 zeros, length in network byte
// order) and a payload. A payload without a newline continues in the next frame of the same stream
// and task.

#include <functional>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::client {

// Bounds the buffer if the stream is corrupt. Must exceed the largest frame that the daemon sends.
constexpr size_t kMaxFrameBytes = 1 << 20;

struct StreamFrame {
  bool from_stderr = false;
  std::string_view text;  // a frame's payload
};

class StreamDecoder {
 public:
  using Handler = std::function<Status(const StreamFrame& frame)>;

  // Calls `handler` for each complete frame. Errors: kCorrupt (an invalid header), those of
  // `handler`.
  Status feed(std::string_view bytes, const Handler& handler);
  // False if part of a frame has arrived, but not all of it.
  bool is_empty() const { return buffer_.empty(); }

 private:
  std::string buffer_;
};

}  // namespace es::client
