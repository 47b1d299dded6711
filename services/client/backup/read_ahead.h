#pragma once
// ReadAhead: a ReadAt for a file that a node sends from its disk. Each request costs a round trip,
// so it asks for more than it needs, and for twice as much each time that the reader goes straight on.

#include <algorithm>
#include <functional>
#include <string>

#include "core/base/result.h"
#include "platform/linux/os/message_socket.h"

namespace es::client::backup {

class ReadAhead {
 public:
  // Returns the message that asks the node for these bytes.
  using Request = std::function<std::string(uint64_t offset, uint64_t size_bytes)>;

  // `node` outlives this object.
  ReadAhead(const os::MessageSocket& node, Request request, size_t max_ahead_bytes)
      : node_(node), request_(std::move(request)), max_ahead_bytes_(max_ahead_bytes) {}

  Result<std::string> operator()(uint64_t offset, size_t size_bytes) {
    if (offset < offset_ || offset - offset_ > bytes_.size()) {
      bytes_.clear();
      offset_ = offset;
      ahead_bytes_ = kMinAheadBytes;
    }
    if (offset + size_bytes > offset_ + bytes_.size()) {
      bytes_.erase(0, static_cast<size_t>(offset - std::exchange(offset_, offset)));
      ES_CHECK(fill(size_bytes + ahead_bytes_));
      ahead_bytes_ = std::min(2 * ahead_bytes_, max_ahead_bytes_);
    }
    return bytes_.substr(static_cast<size_t>(offset - offset_), size_bytes);
  }

 private:
  static constexpr size_t kMinAheadBytes = 4 << 10;

  Status fill(size_t size_bytes) {
    ES_CHECK(node_.send(request_(offset_ + bytes_.size(), size_bytes - bytes_.size())));
    for (;;) {
      ES_TRY(const std::string chunk, node_.receive());
      if (chunk.empty()) return {};
      if ((bytes_ += chunk).size() > size_bytes) return corrupt("the node has sent too much");
    }
  }

  const os::MessageSocket& node_;
  const Request request_;
  const size_t max_ahead_bytes_;
  size_t ahead_bytes_ = kMinAheadBytes;
  uint64_t offset_ = 0;  // of `bytes_`
  std::string bytes_;
};

}  // namespace es::client::backup
