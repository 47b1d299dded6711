#include "services/client/engine/stream_decoder.h"

#include "core/base/big_endian.h"

namespace es::client {

namespace {

constexpr size_t kFrameHeaderBytes = 8;
constexpr uint8_t kStdout = 1;
constexpr uint8_t kStderr = 2;

}  // namespace

Status StreamDecoder::feed(std::string_view bytes, const Handler& handler) {
  buffer_.append(bytes);
  size_t done = 0;
  while (buffer_.size() - done >= kFrameHeaderBytes) {
    const auto byte = [this, done](size_t i) { return static_cast<uint8_t>(buffer_[done + i]); };
    const bool is_valid_header =
        (byte(0) == kStdout || byte(0) == kStderr) && byte(1) == 0 && byte(2) == 0 && byte(3) == 0;
    const auto length = static_cast<size_t>(read_big_endian(buffer_.substr(done + 4, 4)));
    if (!is_valid_header || length > kMaxFrameBytes)
      return corrupt("the daemon's log stream is damaged");
    if (buffer_.size() - done < kFrameHeaderBytes + length) break;
    ES_CHECK(handler(
        {byte(0) == kStderr, std::string_view(buffer_).substr(done + kFrameHeaderBytes, length)}));
    done += kFrameHeaderBytes + length;
  }
  buffer_.erase(0, done);
  return {};
}

}  // namespace es::client
