#pragma once
// Connection: a blocking stream to a server outside the cluster. Never use it on the loop's thread.

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "platform/linux/os/cancellation.h"

namespace es::tls_client {

class Connection {
 public:
  virtual ~Connection() = default;

  // Writes all bytes. Errors: kUnavailable, kTimeout, kPrecondition (cancelled).
  virtual Status write(std::string_view bytes) = 0;
  // Returns the number of bytes read; 0 at the end of the stream. Errors: kUnavailable,
  // kPrecondition (cancelled), kTimeout if the server is silent or extremely slow.
  virtual Result<size_t> read(std::span<char> to) = 0;
};

// Tries each address of `host` for a quarter of `timeout`. Once connected, the server must send
// 4 KiB within each `timeout` spent waiting for it. `cancellation` must outlive the connection.
// Errors: kUnavailable; kPrecondition if cancelled during the lookup.
Result<std::unique_ptr<Connection>> connect_tcp(const std::string& host, uint16_t port,
                                                Duration timeout,
                                                const os::Cancellation& cancellation);

}  // namespace es::tls_client
