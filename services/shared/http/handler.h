#pragma once
// Handler: processes the requests that a server receives.

#include <memory>
#include <string_view>

#include "services/shared/http/message.h"
#include "services/shared/http/responder.h"

namespace es::http {

// Receives a request body in chunks. If it is destroyed without on_end(), the body is incomplete.
class BodySink {
 public:
  virtual ~BodySink() = default;
  virtual void on_chunk(std::string_view chunk) = 0;
  virtual void on_end() = 0;
};

class Handler {
 public:
  virtual ~Handler() = default;

  // Called after the head of a request that has a body. If it returns a sink, the sink receives the
  // body, and handle() is not called for this request. If not, the body is collected, up to
  // kMaxBodyBytes.
  virtual std::unique_ptr<BodySink> stream(const Request& head, const Responder& responder) = 0;

  // Handles a complete request. Must not block; may respond later.
  virtual void handle(Request request, Responder responder) = 0;
};

}  // namespace es::http
