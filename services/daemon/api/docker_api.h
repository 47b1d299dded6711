#pragma once
// DockerApi: the Docker Engine API (and /edgeswarm/v1) as a handler for the HTTP server.

#include "core/base/log.h"
#include "services/daemon/api/backends.h"
#include "services/daemon/api/router.h"
#include "services/daemon/api/streams/event_log.h"
#include "services/shared/http/handler.h"

namespace es::daemon::api {

class DockerApi : public http::Handler {
 public:
  // The backends and `extension` outlive the handler, and the handler outlives all responses.
  explicit DockerApi(const Backends& backends, Extension* extension = nullptr, Logger log = {});

  std::unique_ptr<http::BodySink> stream(const http::Request& head,
                                         const http::Responder& responder) override;
  void handle(http::Request request, http::Responder responder) override;

  // Decides whether a call may run; an error is its response. `route` is null if none matches.
  using Admit = std::function<Status(const Route* route, const CallPtr& call)>;
  // Does what handle() does, but asks `admit` first, unless that is empty.
  void handle_if(http::Request request, http::Responder responder, const Admit& admit);

  // Returns the headers of all responses (http::ServerOptions::common_headers).
  static http::Headers common_headers(const HostBackend& host);

 private:
  // Returns the first route that matches, or null. Routes for GET also handle HEAD.
  // Sets the arguments and the extension of `call`.
  const Route* route(Call& call, std::string_view path) const;

  const Backends backends_;
  EventLog events_;
  FailedLookups failed_lookups_;
  Extension* const extension_;
  const Logger log_;
  std::vector<Route> routes_;
};

}  // namespace es::daemon::api
