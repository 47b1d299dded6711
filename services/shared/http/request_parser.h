#pragma once
// RequestParser: converts the bytes of a connection to requests, with llhttp and additional limits.
// It does not use sockets. To decide where a request ends, it always uses llhttp's strict mode, and
// refuses requests with both Content-Length and Transfer-Encoding (RFC 9112 §6.3).

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "services/shared/http/message.h"

namespace es::http {

// Request line, headers and trailers together. Must have room for filters in the query and for a
// registry login. Error messages repeat this limit and the next two.
constexpr size_t kMaxHeadBytes = 64 << 10;
// Headers are searched linearly, so their number is limited.
constexpr size_t kMaxHeaders = 100;
// Limit for a collected body; equal to json::kMaxTextBytes. The receiver of a streamed body sets
// its own limit.
constexpr size_t kMaxBodyBytes = 4 << 20;

struct RequestError {
  int status = 400;
  std::string message;
};

class RequestParser {
 public:
  // Called by feed().
  class Events {
   public:
    virtual ~Events() = default;
    // Receives the head of a request. `has_body`: Content-Length is not 0, or the body is chunked.
    // Returns true to collect the body in the request, false to pass it to on_body() in chunks.
    virtual bool on_head(const Request& head, bool has_body) = 0;
    virtual void on_body(std::string_view chunk) = 0;
  };

  // `events` outlives the parser.
  explicit RequestParser(Events& events);
  ~RequestParser();

  struct FeedResult {
    size_t consumed = 0;
    bool complete = false;              // a request is complete: call take(), then feed the rest
    std::optional<RequestError> error;  // final: later calls return it again
  };
  FeedResult feed(std::string_view bytes);

  // Returns the complete request, with its body if that was collected, and prepares for the next
  // one. Pre: feed() returned `complete`.
  Request take();

  // True from the first byte of a request until take().
  bool has_begun() const;
  bool awaits_body() const;  // the headers of the request that has begun are complete

  struct State;  // llhttp and the data read so far

 private:
  std::unique_ptr<State> state_;
};

}  // namespace es::http
