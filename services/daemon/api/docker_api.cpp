#include "services/daemon/api/docker_api.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "services/daemon/api/access.h"
#include "services/daemon/api/call.h"
#include "services/daemon/api/routes/routes.h"

namespace es::daemon::api {
namespace {

// Waits until a request may read this manager's tables. A GET request may accept the local copy
// when no leader confirms it, with the directives of RFC 9111 §5.2.1:
//   Cache-Control: max-stale        waits for at most kStaleReadTimeout
//   Cache-Control: only-if-cached   does not wait
// The response then has the header Age: a lower bound of the copy's age, in seconds.

// Must cover an election, so that the failure of one manager seldom causes a stale read, and stay
// below the 2 s by which a silent board may delay a command.
constexpr Duration kStaleReadTimeout = milliseconds(1'600);

// A new manager has nothing to show before it has caught up. One that is fenced or out of service
// must say so, and not blame the leader.
bool has_local_copy(const Call& call) {
  const LocalStatus status = call.membership.status();
  return call.cluster.cluster_row() && (status.error.empty() || status.reason == Reason::kNoLeader);
}

void use_local_copy(const Call& call, const Done<void>& done) {
  const Duration age = std::max(call.cluster.time_without_leader(), kStaleReadTimeout);
  call.responder.add_header({"Age", std::to_string(age.ns / seconds(1).ns)});
  done({});
}

// Calls `done` once. Errors: those of ClusterBackend::barrier().
void await_tables(const CallPtr& call, Done<void> done) {
  const std::string_view directive =
      http::find_header(call->request.headers, "Cache-Control").value_or("");
  const bool accepts_stale = directive == "max-stale" || directive == "only-if-cached";
  if (!accepts_stale || call->request.method != "GET" || !has_local_copy(*call))
    return call->cluster.barrier(std::move(done));
  if (directive == "only-if-cached" || call->cluster.time_without_leader() > kStaleReadTimeout)
    return use_local_copy(*call, done);

  // The barrier's callback owns this, and always runs in the end.
  struct Waiting {
    CallPtr call;
    Done<void> done;
    std::unique_ptr<Subscription> timer = {};

    void finish(const Status& confirmed) {
      if (!done) return;
      const CallPtr waited = std::move(call);
      const Done<void> then = std::exchange(done, nullptr);
      if (confirmed.ok() || confirmed.error().code != Errc::kUnavailable) return then(confirmed);
      use_local_copy(*waited, then);
    }
  };
  const auto waiting = std::make_shared<Waiting>(Waiting{call, std::move(done)});
  waiting->timer = call->system.after(kStaleReadTimeout, [weak = std::weak_ptr(waiting)] {
    if (const auto late = weak.lock()) late->finish(unavailable("no leader has answered"));
  });
  call->cluster.barrier([waiting](const Status& confirmed) { waiting->finish(confirmed); });
}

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
  for (const auto part : {system_routes(),          swarm_routes(),        node_routes(),
                          service_routes(),         task_routes(),         log_routes(),
                          event_routes(),           network_routes(),      file_routes(),
                          volume_routes(),          container_routes(),    image_routes(),
                          registry_routes(),        loaded_image_routes(), edgeswarm_routes(),
                          task_stream_routes(),     backup_routes(),       overview_routes(),
                          upgrade_routes(),         reboot_routes(),       stack_routes(),
                          backup_schedule_routes(), alert_routes(),        site_routes(),
                          channel_routes(),         unsupported_routes()}) {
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
  const std::string method = call.request.method == "HEAD" ? "GET" : call.request.method;
  for (const Route& one : routes_) {
    auto arguments = one.method == method ? match(one.pattern, path) : std::nullopt;
    if (!arguments) continue;
    call.extension = extension_;
    call.log = log_;
    call.arguments = std::move(*arguments);
    return &one;
  }
  return nullptr;
}

std::unique_ptr<http::BodySink> DockerApi::stream(const http::Request& head,
                                                  const http::Responder& responder) {
  const auto path = without_version(head.target.path);
  const auto call = std::make_shared<Call>(backends_, events_, failed_lookups_, head, responder);
  const Route* found = path.ok() ? route(*call, *path) : nullptr;
  if (found == nullptr || found->stream == nullptr) return nullptr;
  auto sink = found->stream(call);
  if (!sink.ok()) call->fail(sink.error());
  return std::move(sink).value_or(nullptr);
}

void DockerApi::handle(http::Request request, http::Responder responder) {
  handle_if(std::move(request), std::move(responder), nullptr);
}

void DockerApi::handle_if(http::Request request, http::Responder responder, const Admit& admit) {
  const auto call = std::make_shared<Call>(backends_, events_, failed_lookups_, std::move(request),
                                           std::move(responder));
  ES_REPLY_TRY(const auto path, call, without_version(call->request.target.path));
  // Without the query and the body, which may have secrets.
  log_.debug("request", {{"method", call->request.method}, {"path", path}});
  const Route* found = route(*call, path);
  if (admit) ES_REPLY_CHECK(call, admit(found, call));
  if (found == nullptr) return call->fail(no_route_error(call->request.method, path));
  authorize_and_run(*found, call);
}

}  // namespace es::daemon::api
