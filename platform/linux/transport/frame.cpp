#include "platform/linux/transport/frame.h"

#include "core/base/assert.h"
#include "core/base/big_endian.h"

namespace es::transport {

namespace {

// An idle connection keeps a buffer for small frames, such as heartbeats, and frees a larger one.
constexpr size_t kMaxIdleBufferBytes = 1024;

}  // namespace

std::array<char, kFrameHeaderSize> frame_header(FrameKind kind, size_t payload_size) {
  ES_ASSERT(payload_size <= kMaxMemberFrameBytes);
  const auto byte = [&](int shift) { return static_cast<char>(payload_size >> shift & 0xff); };
  return {byte(24), byte(16), byte(8), byte(0), static_cast<char>(kind)};
}

void FrameReader::append(std::string_view bytes) {
  buffer_.erase(0, consumed_);
  consumed_ = 0;
  buffer_.append(bytes);
}

void FrameReader::release() {
  consumed_ = 0;
  buffer_.clear();
  if (buffer_.capacity() > kMaxIdleBufferBytes) std::string().swap(buffer_);
}

Result<std::optional<FrameReader::Frame>> FrameReader::next() {
  const std::string_view rest = std::string_view(buffer_).substr(consumed_);
  if (rest.empty()) release();
  if (rest.size() < kFrameHeaderSize) return std::optional<Frame>();
  const auto length = static_cast<size_t>(read_big_endian(rest.substr(0, 4)));
  if (length > max_payload_)
    return corrupt("the peer sent a frame of " + std::to_string(length) + " bytes; the limit is " +
                   std::to_string(max_payload_));
  if (rest.size() - kFrameHeaderSize < length) return std::optional<Frame>();
  consumed_ += kFrameHeaderSize + length;
  return std::optional(Frame{static_cast<uint8_t>(rest[4]), rest.substr(kFrameHeaderSize, length)});
}

}  // namespace es::transport
