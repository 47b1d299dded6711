#include "services/cli/dashboard/log_proxy.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <memory>

#include "core/base/id.h"
#include "services/cli/client/engine_client.h"

namespace es::cli {

namespace {

// Only the loop's thread uses this. The job's completion callback owns it.
struct ProxiedLog {
  http::Responder responder;
  os::FileHandle daemon = {};  // the job's connection

  // This is the only way to wake a job that waits for the next line of a quiet service.
  void hang_up() const {
    if (daemon) ::shutdown(daemon.get(), SHUT_RDWR);
  }
  void write(std::string_view chunk) const {
    if (!responder.started()) responder.start(200, {{"Content-Type", "application/octet-stream"}});
    responder.write(chunk);
  }
};

Status relay_log(const loop::Job& job, const std::string& endpoint, const std::string& target,
                 ProxiedLog* log) {
  EngineClient engine([&]() -> Result<os::FileHandle> {
    ES_TRY(os::FileHandle connection, EngineClient(endpoint).connect());
    job.post([log, copy = ::fcntl(connection.get(), F_DUPFD_CLOEXEC, 0)] {
      log->daemon = os::FileHandle(copy);
      if (log->responder.gone()) log->hang_up();
    });
    return connection;
  });
  engine.set_accepts_stale(true);
  http::ClientRequest request;
  request.target = target;
  request.on_body = [&](std::string_view chunk) {
    job.post([log, copy = std::string(chunk)] { log->write(copy); });
    return true;
  };
  ES_CHECK(engine.request(std::move(request)));
  return {};
}

}  // namespace

void LogProxy::follow(std::string_view service_id, const http::Responder& responder) {
  if (!ServiceId::parse(service_id))
    return responder.send(http::error_response(400, "service: must be the ID of a service"));
  if (jobs_.count() >= kMaxStreams)
    return responder.send(http::error_response(429, "too many pages show logs; close one"));
  const std::string target = "/services/" + std::string(service_id) +
                             "/logs?stdout=1&stderr=1&follow=1&timestamps=1&details=1&tail=100";
  const auto log = std::make_shared<ProxiedLog>(ProxiedLog{responder});
  responder.on_gone([weak = std::weak_ptr(log)] {
    if (const auto open = weak.lock()) open->hang_up();
  });
  jobs_.start([endpoint = endpoint_, target, shared = log.get()](
                  const loop::Job& job) { return relay_log(job, endpoint, target, shared); },
              [log](const Status& relayed) {
                if (!relayed.ok() && !log->responder.started())
                  return log->responder.send(http::error_response(502, relayed.error().message));
                if (!log->responder.started()) return log->responder.send({200, {}, {}});
                log->responder.finish();
              });
}

}  // namespace es::cli
