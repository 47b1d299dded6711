#include <unistd.h>

#include <csignal>

#include "core/base/amount.h"
#include "platform/linux/loop/mailbox.h"
#include "services/cli/args/syntax.h"
#include "services/cli/commands/all.h"
#include "services/cli/dashboard/access.h"
#include "services/cli/dashboard/log_proxy.h"
#include "services/cli/dashboard/page.h"
#include "services/cli/dashboard/poller.h"
#include "services/cli/remote/failover.h"
#include "services/http/server.h"

namespace es::cli {

namespace {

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

Result<int> dashboard(Call& call) {
  http::ServerOptions options;
  options.address.ip = "127.0.0.1";
  options.common_headers = dashboard_headers();
  options.drops_idle_clients = true;
  std::string token_file;
  Syntax syntax(call,
                {"dashboard", "dashboard --listen 0.0.0.0:8080 --token-file dashboard.token"});
  syntax.value("listen", "IP[:PORT]", "Address of the page (default: a free port of 127.0.0.1)",
               [&](const std::string& text) -> Status {
                 ES_TRY(options.address, SocketAddress::parse(text, 0));
                 return {};
               });
  syntax.text(token_file, "token-file", "FILE",
              "Keep the token in this file, so that the address outlasts a restart");
  if (const auto code = syntax.parse()) return *code;

  use_any_manager(call);
  EngineClient engine(call.endpoint);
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
      {token, hostname}, engine, call.endpoint);
  ES_TRY(const auto server, http::Server::open(loop, std::move(options), handler));
  const SocketAddress& address = server->address();
  const std::string host = ip == "0.0.0.0" || ip == "::"
                               ? hostname + ":" + std::to_string(address.port)
                               : address.to_string();
  call.console.out("http://" + host + "/" + token + "/\n");
  call.console.err("Open this address in a browser. Press Ctrl-C to stop.\n");
  if (!is_loopback)
    call.console.err(
        "WARNING: the page is not encrypted: whoever sees its traffic can read the logs.\n");
  loop.run();  // until a signal ends the process; there is nothing to save
  return kExitSuccess;
}

}  // namespace es::cli
