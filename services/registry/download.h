#pragma once
// Download: the answer to one HTTP request, read as it is needed.

#include <functional>
#include <memory>
#include <string>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/tls_client/connection.h"
#include "services/http/response_parser.h"

namespace es::registry {

class Download final : public layers::ByteSource {
 public:
  // Gets the connection back, if the answer is complete and another request may follow.
  using Keep = std::function<void(std::unique_ptr<tls_client::Connection>)>;

  // Sends `request`, and reads the head of a 2xx answer, or all of another one. Errors (also of
  // next()): kCorrupt, kLimit, kUnavailable; those of the connection.
  static Result<std::unique_ptr<Download>> start(std::unique_ptr<tls_client::Connection> connection,
                                                 const std::string& request, Keep keep);

  const http::Response& answer() const { return *parser_.head(); }
  std::string_view header(std::string_view name) const {
    return http::find_header(answer().headers, name).value_or("");
  }
  bool is_ok() const { return answer().status / 100 == 2; }
  // The body of a 2xx answer.
  Result<std::string_view> next() override;

 private:
  explicit Download(bool is_tunnel);
  Status receive();

  const bool is_tunnel_;  // CONNECT: the answer ends with its head
  std::unique_ptr<tls_client::Connection> connection_;
  Keep keep_;
  http::ResponseParser parser_;
  size_t other_bytes_ = 0;  // since the last byte of the body
  std::string body_;        // not returned yet
  std::string piece_;
};

}  // namespace es::registry
