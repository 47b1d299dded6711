// /edgeswarm/v1, for functions that Docker's API does not have, and /metrics.

#include "services/api/access.h"
#include "services/api/documents/metrics_text.h"
#include "services/api/documents/shapes.h"
#include "services/api/routes/routes.h"

namespace es::api {

namespace {

struct JoinRequest {
  std::string token;
  std::vector<std::string> addresses;
  std::string advertise_address;
  std::string listen_address;
  std::string data_path;
  NodeAvailability availability = NodeAvailability::kActive;
  static constexpr auto fields() {
    using J = JoinRequest;
    return field_list(field(1, "token", &J::token), field(2, "addresses", &J::addresses),
                      field(3, "advertise_address", &J::advertise_address),
                      field(4, "listen_address", &J::listen_address),
                      field(5, "availability", &J::availability),
                      field(6, "data_path_address", &J::data_path));
  }
  bool operator==(const JoinRequest&) const = default;
};

// Like /swarm/join, but needs only the token.
void join(const CallPtr& call) {
  ES_REPLY_TRY(const Json body, call, call->body());
  JoinRequest request;
  const Status read = json::read(body, request);
  if (!read.ok()) return call->fail(read.error());
  if (request.token.empty()) return call->fail(invalid("token: missing join token"));
  if (has_to_leave_first(call->membership.status())) {
    return call->fail(
        unavailable("this node is already in a cluster; run `edgeswarm leave` first"));
  }
  call->membership.join(
      {request.listen_address, request.advertise_address, request.addresses, request.token,
       request.availability, request.data_path},
      Call::then<void>(call, [call] {
        const LocalStatus status = call->membership.status();
        call->reply({{"node", status.node.to_string()}, {"manager", status.is_manager}});
      }));
}

void show_metrics(const CallPtr& call) {
  call->responder.send(
      {200, {{"Content-Type", "text/plain; version=0.0.4"}}, metrics_text(call->host.metrics())});
}

constexpr std::array kEdgeswarmRoutes{
    Route{"POST", "/edgeswarm/v1/join", Access::kAnyNode, join},
    Route{"GET", "/metrics", Access::kAnyNode, show_metrics},
};

}  // namespace

std::span<const Route> edgeswarm_routes() { return kEdgeswarmRoutes; }

}  // namespace es::api
