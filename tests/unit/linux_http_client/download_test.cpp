// What a download makes of a server that is broken or hostile. tests/e2e/images has the tests with
// TLS and proxies.

#include "platform/linux/http_client/download.h"

#include <arpa/inet.h>
#include <doctest.h>
#include <poll.h>
#include <sys/socket.h>

#include <thread>

#include "platform/linux/os/file_handle.h"

namespace es::http_client {

namespace {

// Sends `response` to one client and ends the stream. With `trickles`, sends single bytes instead
// of the end.
class CannedServer {
 public:
  explicit CannedServer(std::string response, bool trickles = false) {
    socklen_t size = sizeof address_;
    REQUIRE(bind(listener_.get(), reinterpret_cast<sockaddr*>(&address_), size) == 0);
    REQUIRE(listen(listener_.get(), 1) == 0);
    REQUIRE(getsockname(listener_.get(), reinterpret_cast<sockaddr*>(&address_), &size) == 0);
    thread_ = std::jthread([this, trickles, bytes = std::move(response)] {
      const os::FileHandle client(accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
      send(client.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (!trickles) shutdown(client.get(), SHUT_WR);
      pollfd readable{client.get(), POLLIN, 0};
      std::array<char, 4096> ignored;
      do {
        while (poll(&readable, 1, 10) == 0 && trickles) send(client.get(), "x", 1, MSG_NOSIGNAL);
      } while (recv(client.get(), ignored.data(), ignored.size(), 0) > 0);
    });
  }
  ~CannedServer() { shutdown(listener_.get(), SHUT_RDWR); }

  Request request(Duration timeout = seconds(30)) const {
    return {.server = {"127.0.0.1", ntohs(address_.sin_port)}, .timeout = timeout};
  }

 private:
  const os::FileHandle listener_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  sockaddr_in address_{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
  std::jthread thread_;
};

// The body, followed by the message of the error if there is one.
std::string outcome_of(const Request& request) {
  const os::Cancellation never;
  ConnectionPool pool;
  const auto download = Download::start(request, pool, never);
  if (!download.ok()) return download.error().message;
  for (std::string body;;) {
    const auto chunk = (*download)->next();
    if (!chunk.ok()) return body + chunk.error().message;
    if (chunk->empty()) return body;
    CHECK(chunk->size() <= layers::kMaxChunkBytes);
    body += *chunk;
  }
}

TEST_CASE("a download returns what has arrived, and then the error") {
  const std::string ok = "HTTP/1.1 200 OK\r\n";
  const std::string large(1 << 20, 'x');
  const std::string closed = "the server closed the connection";
  const std::string malformed = "the server's response is not valid HTTP";
  std::string many_headers;
  while (many_headers.size() <= 64 << 10) many_headers += "X: " + std::string(99, 'x') + "\r\n";
  const std::pair<std::string, std::string> cases[] = {
      {ok + "\r\n" + large, large},
      {"HTTP/1.1 100 Continue\r\n\r\n" + ok +
           "Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n",
       "ab"},
      {"HTTP/1.1 404 Not Found\r\n\r\nunknown", "unknown"},
      {"HTTP/1.1 404 Not Found\r\n\r\n" + large, "the server's response is too long"},
      {ok + "Content-Length: 9\r\n\r\nabc", "abc" + closed},
      {ok + "X: y\r\n", closed},
      {"", closed},
      {"SSH-2.0-OpenSSH\r\n", malformed},
      {ok + "X: " + large + "\r\n\r\n", malformed},
      {ok + many_headers + "\r\n", malformed}};
  for (const auto& [response, wanted] : cases) {
    const std::string outcome = outcome_of(CannedServer(response).request());
    CHECK_MESSAGE((outcome == wanted), response.substr(0, 60), " gives ", outcome.substr(0, 60));
  }
}

// Only the first is worth a retry, and only the second a hint at --insecure-registry.
TEST_CASE("a handshake that is cut off differs from a server that does not speak TLS") {
  for (const auto& [response, wanted] : {std::pair("", "the server closed the connection"),
                                         {"HTTP/1.1 400 Bad Request\r\n\r\n", "TLS failed"}}) {
    const CannedServer server(response);
    Request request = server.request();
    request.server.is_secure = true;
    CHECK(outcome_of(request).starts_with(wanted));
  }
}

TEST_CASE("a server that sends only single bytes times out") {
  const CannedServer server("HTTP/1.1 200 OK\r\n\r\n", true);
  const std::string outcome = outcome_of(server.request(milliseconds(400)));
  // On a busy machine, the time may already be over while connecting.
  CHECK((outcome.ends_with("or is too slow") || outcome.ends_with("timed out")));
}

}  // namespace

}  // namespace es::http_client
