#include "platform/linux/os/message_socket.h"

#include "core/base/big_endian.h"
#include "core/base/unset_bytes.h"

namespace es::os {

namespace {

// Each message has one of these types, its length, and its content.
constexpr char kPlainMessage = 'M';
constexpr char kErrorMessage = 'E';
constexpr size_t kMessageLengthBytes = 3;

}  // namespace

Status MessageSocket::write(char type, std::string_view content) const {
  ES_ASSERT(content.size() <= kMaxSocketMessageBytes);
  std::string bytes(1, type);
  append_big_endian(content.size(), kMessageLengthBytes, bytes);
  return socket_.write_framed(bytes, content, {});
}

Status MessageSocket::send(std::string_view message) const {
  const Status written = write(kPlainMessage, message);
  if (written.ok() || written.error().reason == Reason::kNodeTimeout) return written;
  // The other side may have said why it has closed the socket.
  const Result<std::string> reason = receive();
  return reason.ok() ? written.error() : reason.error();
}

void MessageSocket::send_error(const Error& error) const {
  static_cast<void>(write(kErrorMessage, error.message).ok());
}

Result<std::string> MessageSocket::read(size_t size_bytes) const {
  std::string bytes = unset_bytes(size_bytes);
  for (std::span<char> rest(bytes); !rest.empty();) {
    ES_TRY(const size_t size, socket_.read_some(rest));
    if (size == 0) return unavailable("the connection was lost");
    rest = rest.subspan(size);
  }
  return bytes;
}

Result<std::string> MessageSocket::receive() const {
  ES_TRY(const std::string head, read(1 + kMessageLengthBytes));
  const uint64_t size_bytes = read_big_endian(std::string_view(head).substr(1));
  if ((head[0] != kPlainMessage && head[0] != kErrorMessage) || size_bytes > kMaxSocketMessageBytes)
    return corrupt("the other side has sent a malformed message");
  ES_TRY(std::string content, read(static_cast<size_t>(size_bytes)));
  if (head[0] == kErrorMessage) return conflict(std::move(content));
  return content;
}

}  // namespace es::os
