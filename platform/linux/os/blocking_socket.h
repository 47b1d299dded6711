#pragma once
// BlockingSocket: blocking reads and writes on a stream socket, with a timeout and a cancellation.
// It does not own the descriptor, and works whether or not the descriptor has O_NONBLOCK.

#include <optional>
#include <span>
#include <string_view>

#include "platform/linux/os/cancellation.h"

namespace es::os {

// Errors of all functions: kUnavailable if the connection is lost, or, with Reason::kNodeTimeout, if
// the other side is silent for the timeout; kPrecondition after a cancellation.
class BlockingSocket {
 public:
  // `timeout` is the longest silence; nothing means no limit. `cancellation` may be null, and must
  // outlive this object.
  BlockingSocket(int descriptor, std::optional<Duration> timeout, const Cancellation* cancellation)
      : descriptor_(descriptor), timeout_(timeout), cancellation_(cancellation) {}

  // Reads at least one byte, or returns 0 at the end. The descriptor may also be that of a file.
  Result<size_t> read_some(std::span<char> buffer) const;
  Status write(std::string_view bytes) const { return write_framed({}, bytes, {}); }
  // Writes the three without copying them.
  Status write_framed(std::string_view head, std::string_view bytes, std::string_view tail) const;
  // Writes what fits without a wait, and returns how many bytes that was.
  Result<size_t> write_some(std::string_view bytes) const;

  struct Ready {
    bool can_read = false;  // also at the end of the connection
    bool can_write = false;
    bool has_input = false;
  };
  // Waits until one of `events` of poll(2) occurs, or until `input`, another descriptor, is readable.
  // The timeout does not apply while there is such an `input`. After a signal, nothing is ready.
  Result<Ready> wait(short events, int input = -1) const;

 private:
  int descriptor_;
  std::optional<Duration> timeout_;
  const Cancellation* cancellation_;
};

}  // namespace es::os
