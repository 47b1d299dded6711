#pragma once
// Frames on a connection between nodes: length of the payload (4 bytes, big-endian), type (1 byte),
// payload. Each side sends Hello first.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/ports/transport.h"

namespace es::transport {

// Bulk data (snapshots, images, logs) has its own connection, so that a heartbeat never waits
// behind a megabyte.
using ports::Channel;

enum class FrameKind : uint8_t { kHello = 1, kMessage = 2 };

constexpr uint32_t kProtocolVersion = 1;

struct Hello {
  uint32_t version = kProtocolVersion;
  Channel channel = Channel::kControl;  // chosen by the side that dials
  // If it is not 0, no frames follow, because this is the DirectConnection of a stream.
  uint64_t ticket = 0;

  static constexpr auto kFields =
      field_list(field(1, "Version", &Hello::version), field(2, "Channel", &Hello::channel),
                 field(3, "Ticket", &Hello::ticket));
  bool operator==(const Hello&) const = default;
};

constexpr size_t kFrameHeaderSize = 5;
// Payload limits. A peer can make this node buffer one frame per connection. The limit for members
// must exceed the largest message between nodes, and stay below
// TlsConnection::Limits::send_queue_bytes.
constexpr size_t kMaxMemberFrameBytes = 4 * 1024 * 1024;
constexpr size_t kMaxUnauthenticatedFrameBytes = 16 * 1024;  // a join request with room to spare

std::array<char, kFrameHeaderSize> frame_header(FrameKind kind, size_t payload_size);

// Splits a stream of bytes into frames. Uses memory only for received bytes, not for the length
// that a header announces.
class FrameReader {
 public:
  explicit FrameReader(size_t max_payload) : max_payload_(max_payload) {}

  struct Frame {
    uint8_t kind = 0;
    std::string_view payload;  // valid until the next call of any method
  };

  void set_max_payload(size_t max_payload) { max_payload_ = max_payload; }
  void append(std::string_view bytes);
  // Returns nothing if it needs more bytes. Errors, final: kCorrupt for a frame over the limit.
  Result<std::optional<Frame>> next();

 private:
  void release();

  size_t max_payload_;
  size_t consumed_ = 0;  // bytes of buffer_
  std::string buffer_;
};

}  // namespace es::transport
