// The CLI's client with a fake daemon: lists that exceed the size limit for one response.

#include "services/client/engine/engine_client.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <thread>

#include "doctest/doctest.h"
#include "services/client/cli/cli.h"
#include "services/shared/http/listen_socket.h"
#include "services/shared/json/json.h"
#include "tests/unit/cli/recorder.h"

namespace es::client::cli {
namespace {

// Responds to one request with these chunks.
class FakeDaemon {
 public:
  explicit FakeDaemon(std::vector<std::string> chunks)
      : listener_(*http::listen_unix(path, std::nullopt)),
        thread_([this, chunks = std::move(chunks)] {
          ::fcntl(listener_.get(), F_SETFL, 0);
          const int peer = ::accept(listener_.get(), nullptr, nullptr);
          char request[4096];
          if (::read(peer, request, sizeof request) <= 0) return;
          send(peer, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n");
          for (const std::string& chunk : chunks) send(peer, chunk);
          ::close(peer);
        }) {}
  ~FakeDaemon() {
    thread_.join();
    ::unlink(path.c_str());
  }

  const std::string path = "/tmp/es-fake-daemon-" + std::to_string(::getpid()) + ".sock";

 private:
  static void send(int peer, std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t sent = ::send(peer, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent <= 0) return;  // the client closed the connection
      bytes.remove_prefix(static_cast<size_t>(sent));
    }
  }

  os::FileHandle listener_;
  std::thread thread_;
};

TEST_CASE("a list of any length is read object by object") {
  constexpr size_t kObjects = 70;  // 70 MB
  std::vector<std::string> chunks(kObjects, "{\"ID\":\"" + std::string(1'000'000, 'x') + "\"},");
  chunks.front().insert(0, "[");
  chunks.back().back() = ']';
  const FakeDaemon daemon(chunks);
  EngineClient engine(daemon.path);
  size_t count = 0;
  const Status read = engine.for_each("/tasks", [&](const Json& task) -> Status {
    count += task["ID"].get_ref<const std::string&>().size() == 1'000'000;
    return {};
  });
  CHECK(read.ok());
  CHECK(count == kObjects);
}

TEST_CASE("a truncated list is an error, and so is an error of the handler") {
  const auto error_of = [](const std::string& body) {
    const FakeDaemon daemon({body});
    EngineClient engine(daemon.path);
    const Status read = engine.for_each("/tasks", [](const Json& task) -> Status {
      return task == 2 ? Status(invalid("two")) : Status();
    });
    return read.ok() ? "" : read.error().message;
  };
  CHECK(error_of("[1]").empty());
  CHECK(error_of("[1,") == "the daemon's response ends in the middle of a list");
  CHECK(error_of("[1,2,3]") == "two");
}

TEST_CASE("network prune accepts a response without the list of networks") {
  const FakeDaemon daemon({"{}"});
  Recorder recorder;
  CHECK(dispatch({"network", "prune"}, "unix://" + daemon.path, recorder.console) == kExitSuccess);
  CHECK(recorder.out.empty());
}

}  // namespace
}  // namespace es::client::cli
