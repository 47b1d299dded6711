#include "tests/unit/http/server_fixture.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>

#include "platform/linux/loop/timer.h"
#include "platform/linux/transport/native_address.h"
#include "services/shared/http/listen_socket.h"

namespace es::http {

namespace {

struct Sink : BodySink {
  TestHandler& handler;
  Responder responder;
  bool ended = false;

  Sink(TestHandler& to, Responder given) : handler(to), responder(std::move(given)) {}
  ~Sink() override { handler.stream_lost = !ended; }
  void on_chunk(std::string_view chunk) override {
    handler.streamed += chunk;
    if (handler.pauses) responder.pause_body(true);
  }
  void on_end() override {
    ended = handler.stream_ended = true;
    responder.send({200, {}, "streamed " + std::to_string(handler.streamed.size())});
  }
};

os::FileHandle connect_to(const TestServer& server) {
  if (server.server->address().empty()) return std::move(connect_unix(server.path)).value();
  const sockaddr_storage to = transport::to_native(server.server->address()).value();
  os::FileHandle connection(::socket(to.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  ES_ASSERT(::connect(connection.get(), reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
  return connection;
}

}  // namespace

std::unique_ptr<BodySink> TestHandler::stream(const Request& head, const Responder& responder) {
  if (head.target.path == "/stream") {
    if (pauses) held.push_back(responder);
    return std::make_unique<Sink>(*this, responder);
  }
  if (head.target.path == "/early") responder.send(error_response(403, "not wanted"));
  return nullptr;
}

void TestHandler::handle(Request request, Responder responder) {
  const std::string path = request.target.path;
  if (path == "/echo")
    responder.send({200, {{"Content-Type", "text/plain"}}, request.body});
  else if (path == "/nothing")
    responder.send({204, {}, "x"});
  else if (path == "/inject")
    responder.send({200, {{"X-Evil", "a\r\nX-Injected: b"}}, ""});
  else if (path == "/hold" || path == "/follow")
    held.push_back(responder);
  else if (path != "/drop")
    responder.send(error_response(404, "page \"not\" found"));
  if (path == "/follow") {
    responder.start(200, {});
    responder.on_gone([this] { ++gone_count; });
  }
  requests.push_back(std::move(request));
}

TestServer::TestServer(ServerOptions options) {
  std::signal(SIGPIPE, SIG_IGN);
  std::string pattern = "/tmp/es-http-XXXXXX";
  ES_ASSERT(::mkdtemp(pattern.data()) != nullptr);
  directory = pattern;
  path = directory + "/s.sock";
  if (options.address.empty()) options.path = path;
  server = std::move(Server::open(loop_, std::move(options), handler)).value();
}

TestServer::~TestServer() {
  server->close();
  handler.held.clear();
  ES_ASSERT(wait([&] { return server->is_closed(); }));
  ::rmdir(directory.c_str());
}

bool TestServer::wait(const std::function<bool()>& condition) {
  // Wakes the loop regularly, because no event announces that the condition holds.
  std::unique_ptr<loop::Timer> tick;
  tick = std::make_unique<loop::Timer>(loop_, [&] { tick->after(milliseconds(1)); });
  tick->after(milliseconds(1));
  const bool holds = loop_.run_until(loop_.now() + seconds(10), condition);
  turn();
  return holds;
}

RawClient::RawClient(TestServer& server) : server_(server), connection_(connect_to(server)) {}

void RawClient::send(std::string_view bytes) {
  server_.wait([&] {
    const ssize_t length =
        ::send(descriptor(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (length > 0) bytes.remove_prefix(static_cast<size_t>(length));
    return bytes.empty() || (length < 0 && errno != EAGAIN);
  });
}

void RawClient::end() { ::shutdown(descriptor(), SHUT_WR); }

bool RawClient::read_some() {
  char buffer[65536];
  const ssize_t length = ::recv(descriptor(), buffer, sizeof buffer, MSG_DONTWAIT);
  if (length > 0)
    received_.append(buffer, static_cast<size_t>(length));
  else if (length == 0 || errno != EAGAIN)
    ended_ = true;
  return !ended_;
}

std::string RawClient::read_until(std::string_view text) {
  const bool found = server_.wait([&] {
    read_some();
    return received_.find(text) != std::string::npos || ended_;
  });
  return found ? received_ : std::string();
}

std::string RawClient::read_to_end() {
  server_.wait([&] { return !read_some(); });
  return ended_ ? received_ : std::string();
}

}  // namespace es::http
