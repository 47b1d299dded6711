#pragma once
// MessageSocket: messages on a stream socket, of which the last may be an error. Its functions block.

#include <string>
#include <string_view>

#include "platform/linux/os/blocking_socket.h"

namespace es::os {

// Bounds the memory that the other side can demand.
constexpr size_t kMaxSocketMessageBytes = 256 << 10;

// Errors of all functions: kConflict with the text of the other side's send_error(), which is not
// trusted; those of BlockingSocket; kCorrupt.
class MessageSocket {
 public:
  explicit MessageSocket(BlockingSocket socket) : socket_(socket) {}

  // Pre: at most kMaxSocketMessageBytes; it may be empty.
  Status send(std::string_view message) const;
  // Close the socket afterwards, so that a sender notices it.
  void send_error(const Error& error) const;
  Result<std::string> receive() const;

 private:
  Status write(char type, std::string_view content) const;
  Result<std::string> read(size_t size_bytes) const;

  BlockingSocket socket_;
};

}  // namespace es::os
