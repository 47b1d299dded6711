#pragma once
// ForwardedRequest: passes a request of the API on to another node, over a stream, for a job. It is
// the source of the response's body. Its functions block, and end when the job is cancelled.

#include <optional>
#include <string>

#include "platform/linux/layers/byte_source.h"
#include "services/daemon/container_api/container_api.h"
#include "services/shared/http/client.h"

namespace es::daemon::container_api {

// The messages of all errors begin with `subject`.
class ForwardedRequest final : public layers::ByteSource {
 public:
  ForwardedRequest(const loop::Job& job, std::string subject)
      : job_(job), subject_(std::move(subject)) {}

  // Opens the stream for a request; next() sends it. `body` may be null, and must outlive this
  // object. Errors: kUnavailable.
  Status send(const api::Call& call, NodeId node, const wire::StreamTarget& target,
              std::string method, std::string path, layers::ByteSource* body);
  // Errors: that of the response; those of `body`; kUnavailable if the response is incomplete.
  Result<std::string_view> next() override;

 private:
  const loop::Job& job_;
  const std::string subject_;
  os::FileHandle socket_;
  std::string chunk_;
  http::ClientRequest request_;
  std::optional<http::ClientExchange> exchange_;
};

}  // namespace es::daemon::container_api
