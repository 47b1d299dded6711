#pragma once
// Download: the response to one HTTP request, read as it is needed.

#include <functional>
#include <memory>
#include <string>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/tls_client/connection.h"
#include "services/http/response_parser.h"

namespace es::registry {

class Download final : public layers::ByteSource {
 public:
  // Gets the connection back, if the response is complete and another request may follow.
  using ReleaseConnection = std::function<void(std::unique_ptr<tls_client::Connection>)>;

  // Sends `request`, and reads the head of a 2xx response, or all of another one. Errors (also of
  // next()): kCorrupt, kLimit, kUnavailable; those of the connection.
  static Result<std::unique_ptr<Download>> start(std::unique_ptr<tls_client::Connection> connection,
                                                 const std::string& request,
                                                 ReleaseConnection release);

  const http::Response& response() const { return *parser_.head(); }
  std::string_view header(std::string_view name) const {
    return http::find_header(response().headers, name).value_or("");
  }
  bool is_ok() const { return response().status / 100 == 2; }
  // The body of a 2xx response.
  Result<std::string_view> next() override;

 private:
  explicit Download(bool is_tunnel);
  Status receive();

  const bool is_tunnel_;  // CONNECT: the response ends with its head
  std::unique_ptr<tls_client::Connection> connection_;
  ReleaseConnection release_;
  http::ResponseParser parser_;
  size_t overhead_bytes_ = 0;  // since the last byte of the body
  std::string body_;           // not returned yet
  std::string chunk_;
};

}  // namespace es::registry
