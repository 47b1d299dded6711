#pragma once
// ResponseParser: converts bytes to one response, with llhttp.

#include <functional>
#include <memory>
#include <string_view>

#include "core/base/result.h"
#include "services/shared/http/message.h"

namespace es::http {

class ResponseParser {
 public:
  // `on_body` receives the body of a 2xx response in chunks, and returns false to stop. If it is
  // empty, the body is collected, up to kMaxCollectedBytes.
  ResponseParser(bool is_head_request, std::function<bool(std::string_view)> on_body);
  ~ResponseParser();

  // Errors: kCorrupt, kLimit.
  Status feed(std::string_view bytes);
  // Call this when the connection has ended. It also ends a body without a length. Errors:
  // kUnavailable if the response is incomplete.
  Status feed_end();

  bool is_complete() const;
  bool was_stopped() const;  // on_body returned false
  bool keep_alive() const;
  Response take();

  struct State;

 private:
  std::unique_ptr<State> state_;
};

}  // namespace es::http
