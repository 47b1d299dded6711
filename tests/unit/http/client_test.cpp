// The blocking client, with the server in its own thread.

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <thread>

#include "doctest/doctest.h"
#include "services/shared/http/client.h"
#include "services/shared/http/listen_socket.h"
#include "tests/unit/http/server_fixture.h"

namespace es::http {
namespace {

Client client_of(const std::string& path) {
  return Client([path] { return connect_unix(path); });
}

class ServerThread {
 public:
  explicit ServerThread(ServerOptions options = {})
      : server_(std::move(options)), thread_([this] {
          while (!stop_) turn_for_a_moment();
        }) {}
  ~ServerThread() {
    stop_ = true;
    thread_.join();
  }
  const std::string& path() const { return server_.path; }
  const std::string& streamed() const { return server_.handler.streamed; }

 private:
  void turn_for_a_moment() {
    int turns = 0;
    server_.wait([&] { return ++turns > 5; });
  }

  TestServer server_;
  std::atomic<bool> stop_ = false;
  std::thread thread_;
};

TEST_CASE("requests over one connection") {
  ServerThread server;
  Client client = client_of(server.path());
  for (int i = 0; i < 3; ++i) {
    ClientRequest request;
    request.method = "POST";
    request.target = "/echo";
    request.body = "body " + std::to_string(i);
    const auto response = client.request(request);
    REQUIRE(response.ok());
    CHECK(response->status == 200);
    CHECK(response->body == request.body);
    CHECK(find_header(response->headers, "content-type") == "text/plain");
  }
  ClientRequest missing;
  missing.target = "/nowhere";
  CHECK(client.request(missing)->status == 404);
  missing.method = "HEAD";
  CHECK(client.request(missing)->body.empty());
}

TEST_CASE("the client reconnects if the daemon closed an idle connection") {
  ServerOptions options;
  options.timeouts = {20, 20};
  ServerThread server(std::move(options));
  Client client = client_of(server.path());
  ClientRequest request;
  request.target = "/one";
  for (int i = 0; i < 3; ++i) {
    REQUIRE(client.request(request).ok());
    ::usleep(40'000);  // the server uses the real clock here
  }
}

TEST_CASE("a POST does not use a connection that the daemon has closed") {
  ServerOptions options;
  options.timeouts = {200, 200};
  ServerThread server(std::move(options));
  pollfd connection{-1, POLLIN, 0};
  Client client([&] {
    auto socket = connect_unix(server.path());
    connection.fd = socket->get();
    return socket;
  });
  ClientRequest request;
  request.method = "POST";
  request.target = "/echo";
  REQUIRE(client.request(request).ok());
  REQUIRE(poll(&connection, 1, 10'000) == 1);
  CHECK(client.request(request).value().status == 200);
}

TEST_CASE("an upload from a descriptor") {
  ServerThread server;
  std::string file = "/tmp/es-upload-XXXXXX";
  const int descriptor = ::mkstemp(file.data());
  ::unlink(file.c_str());
  const std::string data(3'000'000, 'u');
  REQUIRE(::write(descriptor, data.data(), data.size()) == static_cast<ssize_t>(data.size()));
  SUBCASE("goes whole, with progress") {
    ::lseek(descriptor, 0, SEEK_SET);
    uint64_t progress = 0;
    ClientRequest request;
    request.method = "POST";
    request.target = "/stream";
    request.upload_fd = descriptor;
    request.on_upload_progress = [&](uint64_t sent) { progress = sent; };
    Client client = client_of(server.path());
    const auto response = client.request(request);
    REQUIRE(response.ok());
    CHECK(response->body == "streamed 3000000");
    CHECK(progress == data.size());
  }
  SUBCASE("that is rejected still gets its response") {
    ::lseek(descriptor, 0, SEEK_SET);
    ClientRequest request;
    request.method = "POST";
    request.target = "/early";
    request.upload_fd = descriptor;
    Client client = client_of(server.path());
    const auto response = client.request(request);
    REQUIRE(response.ok());
    CHECK(response->status == 403);
  }
  ::close(descriptor);
}

TEST_CASE("an upload whose first byte is late") {
  ServerOptions options;
  options.timeouts = {50, 50};
  ServerThread server(std::move(options));
  int ends[2];
  REQUIRE(::pipe(ends) == 0);
  std::thread writer([&] {
    ::usleep(200'000);  // the server uses the real clock here
    CHECK(::write(ends[1], "late", 4) == 4);
    ::close(ends[1]);
  });
  ClientRequest request;
  request.method = "POST";
  request.target = "/stream";
  request.upload_fd = ends[0];
  Client client = client_of(server.path());
  const auto response = client.request(request);
  writer.join();
  ::close(ends[0]);
  REQUIRE(response.ok());
  CHECK(response->body == "streamed 4");
}

TEST_CASE("an incomplete upload ends with the server's response") {
  ServerOptions options;
  options.timeouts = {50, 50};
  ServerThread server(std::move(options));
  int ends[2];
  REQUIRE(::pipe(ends) == 0);
  REQUIRE(::write(ends[1], "some", 4) == 4);
  std::atomic<bool> has_response = false;
  bool had_response = false;
  std::thread writer([&] {  // a client that waited for the rest would need 10 seconds
    for (int i = 0; i < 1'000 && !has_response; ++i) ::usleep(10'000);
    had_response = has_response;
    ::close(ends[1]);
  });
  ClientRequest request;
  request.method = "POST";
  request.target = "/stream";
  request.upload_fd = ends[0];
  const auto response = client_of(server.path()).request(request);
  has_response = true;
  writer.join();
  ::close(ends[0]);
  REQUIRE(response.ok());
  CHECK(response->status == 408);
  CHECK(had_response);
}

TEST_CASE("a signal ends a request that waits") {
  ServerThread server;
  struct sigaction before{}, action{};
  action.sa_handler = [](int) {};
  ::sigaction(SIGUSR1, &action, &before);
  std::atomic<bool> ended = false;
  std::thread interrupter([&, waiting = ::pthread_self()] {
    while (!ended) {
      ::pthread_kill(waiting, SIGUSR1);
      ::usleep(10'000);
    }
  });
  ClientRequest request;
  request.target = "/hold";
  int signals = 0;
  request.is_cancelled = [&] { return ++signals == 3; };
  const auto response = client_of(server.path()).request(request);
  ended = true;
  interrupter.join();
  ::sigaction(SIGUSR1, &before, nullptr);
  REQUIRE_FALSE(response.ok());
  CHECK(response.error().code == Errc::kUnavailable);
}

TEST_CASE("the callback gets the chunks of a response and can stop it") {
  ServerThread server;
  Client client = client_of(server.path());
  ClientRequest request;
  request.method = "POST";
  request.target = "/echo";
  request.body = std::string(200'000, 'z');
  size_t got = 0;
  request.on_body = [&](std::string_view chunk) {
    got += chunk.size();
    return true;
  };
  CHECK(client.request(request)->body.empty());
  CHECK(got == 200'000);
  request.on_body = [&](std::string_view) { return false; };
  CHECK(client.request(request).ok());
  request.on_body = nullptr;
  CHECK(client.request(request)->body.size() == 200'000);
}

TEST_CASE("no daemon, a silent one, and one with another protocol") {
  CHECK(client_of("/tmp/es-no-such.sock").request({}).error().code == Errc::kUnavailable);
  struct Case {
    std::string name;
    std::string response;
    Errc code;
  };
  const Case cases[] = {
      {"silent", "", Errc::kTimeout},
      {"garbage", "SSH-2.0-OpenSSH_9.2\r\n", Errc::kCorrupt},
      {"huge head", "HTTP/1.1 200 OK\r\nA: " + std::string(70'000, 'x'), Errc::kLimit},
      {"cut", "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nab", Errc::kUnavailable},
  };
  for (const Case& one : cases) {
    CAPTURE(one.name);
    const std::string path = "/tmp/es-fake-" + std::to_string(::getpid()) + ".sock";
    const os::FileHandle listener = std::move(listen_unix(path, std::nullopt)).value();
    ::fcntl(listener.get(), F_SETFL, 0);
    std::thread daemon([&] {
      const int peer = ::accept(listener.get(), nullptr, nullptr);
      char buffer[1000];
      if (::read(peer, buffer, sizeof buffer) < 0 ||
          ::write(peer, one.response.data(), one.response.size()) < 0)
        return;
      // Until the client closes the connection
      if (one.response.empty() && ::read(peer, buffer, sizeof buffer) != 0) return;
      ::close(peer);
    });
    {
      Client client = client_of(path);
      ClientRequest request;
      request.target = "/";
      request.timeout_ms = 200;
      CHECK(client.request(request).error().code == one.code);
    }
    daemon.join();
    ::unlink(path.c_str());
  }
}

}  // namespace
}  // namespace es::http
