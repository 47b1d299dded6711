#pragma once
// ForwardedRequest: passes a request of the API on to another node, over a stream, for a job. It is
// the source of the response's body. Its functions block, and end when the job is cancelled.

#include <string>

#include "platform/linux/layers/byte_source.h"
#include "services/container_api/container_api.h"
#include "services/http/response_parser.h"

namespace es::container_api {

// The messages of all errors begin with `subject`.
class ForwardedRequest final : public layers::ByteSource {
 public:
  ForwardedRequest(const loop::Job& job, std::string subject);

  // `head`: the method and the target. `body` may be null. Errors: those of
  // ClusterBackend::open_stream() and of `body`.
  Status send(const api::Call& call, NodeId node, const wire::StreamTarget& target,
              const std::string& head, layers::ByteSource* body);
  // Errors: that of the response; kUnavailable if it is incomplete.
  Result<std::string_view> next() override;

 private:
  Result<bool> write(std::string_view bytes) const;
  Error about(const Error& error) const { return prefixed(subject_, error); }

  const loop::Job& job_;
  const std::string subject_;
  os::FileHandle socket_;
  std::string chunk_;
  http::ResponseParser parser_;
};

}  // namespace es::container_api
