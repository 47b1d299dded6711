#pragma once
// ReadOnlyApi: what a task gets that binds the socket read-only
// (docs/internals/design/operation.md#dockers-socket). It passes the requests for a list of routes
// on to the API, and refuses all others with status 403.

#include <memory>
#include <vector>

#include "services/daemon/api/docker_api.h"

namespace es::daemon::api {

class ReadOnlyApi : public http::Handler {
 public:
  // `api` outlives this object.
  explicit ReadOnlyApi(DockerApi& api) : api_(api) {}

  std::unique_ptr<http::BodySink> stream(const http::Request& head,
                                         const http::Responder& responder) override;
  void handle(http::Request request, http::Responder responder) override;

 private:
  struct OpenCall {
    const Route* route;
    std::weak_ptr<Call> call;  // lives until its work has ended, even if the client has left
  };

  // Errors: kUnauthorized, kLimit.
  Status admit(const Route* route, const CallPtr& call);

  DockerApi& api_;
  std::vector<OpenCall> open_calls_;
  // Each route is logged once, so that a client that polls does not wear the card.
  std::vector<const Route*> refused_routes_;
};

}  // namespace es::daemon::api
