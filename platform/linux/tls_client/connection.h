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

  // Errors of both: kUnavailable; kTimeout if the server is silent or extremely slow.
  virtual Status write(std::string_view bytes) = 0;
  // Returns the number of bytes; 0 at the end.
  virtual Result<size_t> read(std::span<char> to) = 0;
};

// The server must send 4 KiB in each `patience` that is spent waiting for it. `cancellation` must
// outlive the connection. Errors: kUnavailable.
Result<std::unique_ptr<Connection>> connect_tcp(const std::string& host, uint16_t port,
                                                Duration patience,
                                                const os::Cancellation& cancellation);

}  // namespace es::tls_client
