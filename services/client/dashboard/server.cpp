#include "services/client/dashboard/server.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zstd.h>

#include <csignal>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/amount.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/address.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/mailbox.h"
#include "platform/linux/os/file.h"
#include "services/client/console/document.h"
#include "services/client/dashboard/access.h"
#include "services/client/dashboard/poller.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/http/message.h"
#include "services/shared/http/responder.h"
#include "services/shared/http/server.h"

extern "C" const unsigned char es_embedded_html_begin[], es_embedded_html_end[],
    es_embedded_css_begin[], es_embedded_css_end[], es_embedded_script_begin[],
    es_embedded_script_end[], es_embedded_dygraphs_begin[], es_embedded_dygraphs_end[];

namespace es::client {
namespace {

// The files of the dashboard's page (page/), which the binary contains in compressed form.

constexpr size_t kMaxPageFileBytes = 300'000;  // all files together stay below this

struct PageFile {
  std::string_view path;
  const char* type;
  const unsigned char* begin;
  const unsigned char* end;
};

constexpr PageFile kPageFiles[] = {
    {"/", "text/html", es_embedded_html_begin, es_embedded_html_end},
    {"/dashboard.css", "text/css", es_embedded_css_begin, es_embedded_css_end},
    {"/dashboard.js", "text/javascript", es_embedded_script_begin, es_embedded_script_end},
    {"/dygraph.js", "text/javascript", es_embedded_dygraphs_begin, es_embedded_dygraphs_end}};

// `path`: "/" or "/NAME". Returns nothing if there is no such file.
std::optional<http::Response> dashboard_file(std::string_view path) {
  for (const PageFile& file : kPageFiles) {
    if (file.path != path) continue;
    std::string text(kMaxPageFileBytes, '\0');
    const size_t size = ZSTD_decompress(text.data(), text.size(), file.begin,
                                        static_cast<size_t>(file.end - file.begin));
    ES_ASSERT(ZSTD_isError(size) == 0);
    text.resize(size);
    return http::Response{
        200, {{"Content-Type", std::string(file.type) + "; charset=utf-8"}}, std::move(text)};
  }
  return std::nullopt;
}

// LogProxy: passes the output of services from the daemon to the dashboard's pages.
class LogProxy {
 public:
  // Each stream takes a thread, and a connection to the daemon.
  static constexpr size_t kMaxStreams = 8;
  // A browser opens six connections to a server for all its pages, and they need one for the status.
  static constexpr size_t kMaxLiveStreams = 5;

  LogProxy(loop::Post post, std::string endpoint)
      : endpoint_(std::move(endpoint)), jobs_(std::move(post), kMaxStreams) {}

  // Streams the last lines of a service and all further ones in Docker's format, with timestamps and
  // details, until the page or the daemon closes the connection.
  void follow(std::string_view service_id, const http::Responder& responder);
  // Sends the last lines of a task in the same format.
  void send_last_lines(std::string_view task_id, const http::Responder& responder);
  // Sends {ID: "web.1@pi-2"} for the tasks of a service, also for those that have ended.
  void send_task_names(std::string_view service_id, const http::Responder& responder);

 private:
  void relay(const std::string& target, const http::Responder& responder);

  std::string endpoint_;
  loop::Jobs jobs_;
};

// Only the loop's thread uses this. The job's completion callback owns it.
struct ProxiedLog {
  http::Responder responder;
  os::FileHandle daemon = {};  // the job's connection

  // This is the only way to wake a job that waits for the next line of a quiet service.
  void hang_up() const {
    if (daemon) ::shutdown(daemon.get(), SHUT_RDWR);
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
    job.post([log, copy = std::string(chunk)] { log->responder.write(copy); });
    return true;
  };
  ES_CHECK(engine.request(std::move(request)));
  return {};
}

// Docker's format has the stream 3 for an error of the server. The head of a frame ends with its length.
std::string error_frame(const std::string& message) {
  const std::string text = shortened(message, 250);
  return std::string("\3\0\0\0\0\0\0", 7) + static_cast<char>(text.size()) + text;
}

constexpr const char* kLogQuery = "/logs?stdout=1&stderr=1&timestamps=1&details=1";

void LogProxy::follow(std::string_view service_id, const http::Responder& responder) {
  if (!ServiceId::parse(service_id))
    return responder.send(http::error_response(400, "service: must be the ID of a service"));
  if (jobs_.count() >= kMaxLiveStreams)
    return responder.send(http::error_response(429, "too many pages show logs; close one"));
  relay("/services/" + std::string(service_id) + kLogQuery + "&follow=1&tail=100", responder);
}

void LogProxy::send_last_lines(std::string_view task_id, const http::Responder& responder) {
  if (!TaskId::parse(task_id))
    return responder.send(http::error_response(400, "task: must be the ID of a task"));
  if (jobs_.count() >= kMaxStreams)
    return responder.send(http::error_response(429, "too many pages show logs; close one"));
  relay("/tasks/" + std::string(task_id) + kLogQuery + "&tail=40", responder);
}

// The documents of the tasks have their variables, which the page must not get.
Result<Json> fetch_task_names(const std::string& endpoint, const std::string& service_id) {
  EngineClient engine(endpoint);
  engine.set_accepts_stale(true);
  ES_TRY(const Json service, engine.get("/services/" + service_id));
  Labels hostnames;
  ES_CHECK(engine.for_each("/nodes", [&](const Json& node) {
    hostnames[text_at(node, "/ID")] = "@" + text_at(node, "/Description/Hostname");
    return Status();
  }));
  Json names = Json::object();
  ES_CHECK(engine.for_each(
      "/tasks" + query({{"filters", filters_document({"service=" + service_id})}}),
      [&](const Json& task) {
        const int64_t slot = number_at(task, "/Slot");
        names[text_at(task, "/ID")] = text_at(service, "/Spec/Name") +
                                      (slot == 0 ? "" : "." + std::to_string(slot)) +
                                      hostnames[text_at(task, "/NodeID")];
        return Status();
      }));
  return names;
}

void LogProxy::send_task_names(std::string_view service_id, const http::Responder& responder) {
  if (!ServiceId::parse(service_id))
    return responder.send(http::error_response(400, "service: must be the ID of a service"));
  if (jobs_.count() >= kMaxStreams)
    return responder.send(http::error_response(429, "too many pages show logs; close one"));
  jobs_.start<Json>(
      [endpoint = endpoint_, id = std::string(service_id)](const loop::Job&) {
        return fetch_task_names(endpoint, id);
      },
      [responder](const Result<Json>& names) {
        if (!names.ok()) return responder.send(http::error_response(502, names.error().message));
        responder.send({200, {{"Content-Type", "application/json"}}, json::print(*names)});
      });
}

void LogProxy::relay(const std::string& target, const http::Responder& responder) {
  // The head goes out at once, because only a response that has begun learns that its page has left.
  responder.start(200, {{"Content-Type", "application/octet-stream"}});
  const auto log = std::make_shared<ProxiedLog>(ProxiedLog{responder});
  responder.on_gone([weak = std::weak_ptr(log)] {
    if (const auto open = weak.lock()) open->hang_up();
  });
  jobs_.start([endpoint = endpoint_, target, shared = log.get()](
                  const loop::Job& job) { return relay_log(job, endpoint, target, shared); },
              [log](const Status& relayed) {
                if (!relayed.ok()) log->responder.write(error_frame(relayed.error().message));
                log->responder.finish();
              });
}

// Chunks of logs that wait for the loop. Beyond this, their jobs stop reading.
constexpr size_t kDashboardMailboxCapacity = 64;

// It passes on no request of a page, so the page can read nothing else, and change nothing.
class DashboardHandler final : public http::Handler {
 public:
  DashboardHandler(loop::Loop& loop, const loop::Post& post, DashboardAccess access,
                   EngineClient& engine, const std::string& endpoint)
      : access_(std::move(access)), poller_(loop, post, engine), logs_(post, endpoint) {}

  // Responding here keeps the server from collecting the body in memory.
  std::unique_ptr<http::BodySink> stream(const http::Request&,
                                         const http::Responder& responder) override {
    responder.send(read_only());
    return nullptr;
  }

  void handle(http::Request request, http::Responder responder) override {
    const auto path = access_.check(request);
    if (!path.ok()) return responder.send(http::error_response(403, path.error().message));
    if (request.method != "GET") return responder.send(read_only());
    const http::Target& target = request.target;
    if (path->empty()) return responder.send({302, {{"Location", target.path + "/"}}, {}});
    if (*path == "/status")
      return poller_.respond(responder, parse_integer(target.parameter("after")).value_or(0));
    if (*path == "/logs") return logs_.follow(target.parameter("service"), responder);
    if (*path == "/tasks") return logs_.send_task_names(target.parameter("service"), responder);
    if (*path == "/output") return logs_.send_last_lines(target.parameter("task"), responder);
    responder.send(dashboard_file(*path).value_or(http::error_response(404, "page not found")));
  }

 private:
  static http::Response read_only() {
    http::Response response = http::error_response(405, "the dashboard is read-only");
    response.headers.push_back({"Allow", "GET"});
    return response;
  }

  DashboardAccess access_;
  StatusPoller poller_;
  LogProxy logs_;
};

// The policy would stop injected markup, too. The address has the token, so it is never passed on.
http::Headers dashboard_headers() {
  return {{"Content-Security-Policy",
           "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
           "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
          {"X-Content-Type-Options", "nosniff"},
          {"Cross-Origin-Resource-Policy", "same-origin"},
          {"Referrer-Policy", "no-referrer"},
          {"Cache-Control", "no-store"}};
}

std::string own_hostname() {
  char name[256] = {};
  return ::gethostname(name, sizeof name - 1) == 0 ? name : "";
}

}  // namespace

Status serve_dashboard(const Console& console, const std::string& endpoint,
                       const SocketAddress& listen, const std::string& token_file) {
  http::ServerOptions options;
  options.address = listen;
  options.common_headers = dashboard_headers();
  options.drops_idle_clients = true;
  EngineClient engine(endpoint);
  ES_CHECK(engine.get("/edgeswarm/v1/overview/local"));  // fail early, while the user looks
  ES_TRY(const std::string token, dashboard_token(token_file));
  const std::string ip = options.address.ip;
  const bool is_loopback = ip.starts_with("127.") || ip == "::1";
  const std::string hostname = is_loopback ? "" : own_hostname();

  std::signal(SIGPIPE, SIG_IGN);
  loop::Loop loop;
  loop::Mailbox mailbox(loop, kDashboardMailboxCapacity);
  DashboardHandler handler(
      loop, [&mailbox](std::function<void()> work) { mailbox.post(std::move(work)); },
      {token, hostname}, engine, endpoint);
  ES_TRY(const auto server, http::Server::open(loop, std::move(options), handler));
  const SocketAddress& address = server->address();
  const std::string host = ip == "0.0.0.0" || ip == "::"
                               ? hostname + ":" + std::to_string(address.port)
                               : address.to_string();
  console.out("http://" + host + "/" + token + "/\n");
  console.err("Open this address in a browser. Press Ctrl-C to stop.\n");
  if (!is_loopback)
    console.warn(
        "WARNING: the page is not encrypted: whoever sees its traffic can read the logs.\n");
  loop.run();  // until a signal ends the process; there is nothing to save
  return {};
}

}  // namespace es::client
