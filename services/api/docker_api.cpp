#include "services/api/docker_api.h"

#include <exception>

#include "services/api/access.h"
#include "services/api/read_barrier.h"
#include "services/api/routes/routes.h"
#include "services/api/routes/unsupported.h"

namespace es::api {

namespace {

// Catches exceptions from libraries, so that a request cannot crash the daemon.
void run(const Route& route, const CallPtr& call) {
  try {
    route.handle(call);
  } catch (const std::exception& error) {
    if (call->responder.started()) return call->responder.finish();
    call->fail({Errc::kIo, std::string("internal error: ") + error.what()});
  }
}

void authorize_and_run(const Route& route, const CallPtr& call) {
  if (route.access == Access::kAnyNode) return run(route, call);
  ES_REPLY_CHECK(call, check_manager(call->membership.status()));
  if (route.access == Access::kManager) return run(route, call);
  await_tables(call, Call::then<void>(call, [&route, call] {
                 // The node may have been demoted while it waited.
                 if (call->cluster.tables() == nullptr)
                   return call->fail(check_manager({}).error());
                 run(route, call);
               }));
}

}  // namespace

DockerApi::DockerApi(const Backends& backends, Extension* extension, Logger log)
    : backends_(backends), events_(backends), extension_(extension), log_(std::move(log)) {
  if (extension != nullptr) routes_ = extension->routes;
  for (const auto part : {system_routes(),      swarm_routes(),        node_routes(),
                          service_routes(),     task_routes(),         log_routes(),
                          event_routes(),       network_routes(),      file_routes(),
                          volume_routes(),      container_routes(),    image_routes(),
                          registry_routes(),    loaded_image_routes(), edgeswarm_routes(),
                          task_stream_routes(), backup_routes(),       overview_routes(),
                          upgrade_routes(),     stack_routes(),        backup_schedule_routes(),
                          alert_routes(),       unsupported_routes()}) {
    routes_.insert(routes_.end(), part.begin(), part.end());
  }
}

http::Headers DockerApi::common_headers(const HostBackend& host) {
  return {{"Server", "edgeswarm/" + host.daemon_info().version + " (linux)"},
          {"Api-Version", std::string(kApiVersion)},
          {"Docker-Experimental", "false"},
          {"Ostype", "linux"}};
}

const Route* DockerApi::route(Call& call, std::string_view path) const {
  auto found = find_route(routes_, call.request.method, path);
  if (!found) return nullptr;
  call.extension = extension_;
  call.log = log_;
  call.arguments = std::move(found->arguments);
  return found->route;
}

std::unique_ptr<http::BodySink> DockerApi::stream(const http::Request& head,
                                                  const http::Responder& responder) {
  const auto path = without_version(head.target.path);
  const auto call = std::make_shared<Call>(backends_, events_, head, responder);
  const Route* found = path.ok() ? route(*call, *path) : nullptr;
  return found == nullptr || found->stream == nullptr ? nullptr : found->stream(call);
}

void DockerApi::handle(http::Request request, http::Responder responder) {
  const auto call =
      std::make_shared<Call>(backends_, events_, std::move(request), std::move(responder));
  const auto path = without_version(call->request.target.path);
  if (!path.ok()) return call->fail(path.error());
  // Without the query and the body, which may have secrets.
  log_.debug("request", {{"method", call->request.method}, {"path", *path}});
  const Route* found = route(*call, *path);
  if (found == nullptr) return call->fail(no_route_error(call->request.method, *path));
  authorize_and_run(*found, call);
}

}  // namespace es::api
