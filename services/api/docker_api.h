#pragma once
// DockerApi: the Docker Engine API (and /edgeswarm/v1) as a handler for the HTTP server.

#include "services/api/cluster_control.h"
#include "services/api/router.h"
#include "services/api/streams/event_log.h"
#include "services/http/handler.h"

namespace es::api {

class DockerApi : public http::Handler {
 public:
  // `control` outlives the handler, and the handler outlives all responses. `routes`: in addition
  // to its own.
  explicit DockerApi(ClusterControl& control, std::vector<Route> routes = {});

  std::unique_ptr<http::BodySink> stream(const http::Request& head,
                                         const http::Responder& responder) override;
  void handle(http::Request request, http::Responder responder) override;

  // Returns the headers of all responses (http::ServerOptions::common_headers).
  static http::Headers common_headers(const ClusterControl& control);

 private:
  ClusterControl& control_;
  EventLog events_;
  std::vector<Route> routes_;
};

}  // namespace es::api
