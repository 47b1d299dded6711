#pragma once
// TlsBackend: the part of a download that depends on libcurl's TLS library. The build chooses
// tls_pinned.cpp or tls_system.cpp (docs/internals/design/code.md#libraries).

#include <memory>
#include <optional>

#include "core/base/result.h"
#include "platform/linux/http_client/request.h"

namespace es::http_client {

class TlsBackend {
 public:
  // Sets the TLS options of libcurl's handle `easy`. `request` must outlive the result, and the
  // result must outlive the handle. Errors: kInvalid, kIo, kNotFound, kLimit.
  static Result<std::unique_ptr<TlsBackend>> attach(void* easy, const Request& request);
  virtual ~TlsBackend() = default;

  // Frees what only the handshakes have needed.
  virtual void on_response() = 0;
  // Returns nothing unless TLS has caused the failure. Errors: kUnauthorized if the peer's
  // certificate was refused; kUnavailable if the handshake was cut off; kUnsupported if it may
  // succeed with TLS 1.2; kCorrupt if it has failed otherwise; those of attach().
  virtual std::optional<Error> error_from(int curl_code, const char* message) const = 0;
  // True if the failure is known to be only the end of the stream, without close_notify.
  virtual bool is_end_of_stream(int curl_code, const char* message) const = 0;
};

inline Error connection_closed() { return unavailable("the server closed the connection"); }

}  // namespace es::http_client
