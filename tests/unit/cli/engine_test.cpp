// The CLI's client with a fake daemon: answers that exceed the limit for one answer.

#include "services/cli/client/engine.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <thread>

#include "doctest/doctest.h"
#include "services/http/listen_socket.h"
#include "services/json/json.h"

namespace es::cli {
namespace {

// A fake daemon that answers one request with these pieces.
class Answers {
 public:
  explicit Answers(std::vector<std::string> pieces)
      : listener_(*http::listen_unix(path, std::nullopt)),
        thread_([this, pieces = std::move(pieces)] {
          ::fcntl(listener_.get(), F_SETFL, 0);
          const int peer = ::accept(listener_.get(), nullptr, nullptr);
          char request[4096];
          if (::read(peer, request, sizeof request) <= 0) return;
          send(peer, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n");
          for (const std::string& piece : pieces) send(peer, piece);
          ::close(peer);
        }) {}
  ~Answers() {
    thread_.join();
    ::unlink(path.c_str());
  }

  const std::string path = "/tmp/es-answers-" + std::to_string(::getpid()) + ".sock";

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
  std::vector<std::string> pieces(kObjects, "{\"ID\":\"" + std::string(1'000'000, 'x') + "\"},");
  pieces.front().insert(0, "[");
  pieces.back().back() = ']';
  const Answers daemon(pieces);
  Engine engine(daemon.path);
  size_t count = 0;
  const Status read = engine.for_each("/tasks", [&](const Json& task) -> Status {
    count += task["ID"].get_ref<const std::string&>().size() == 1'000'000;
    return {};
  });
  CHECK(read.ok());
  CHECK(count == kObjects);
}

TEST_CASE("a list that breaks off is an error, and the caller can also stop it with one") {
  const auto error_of = [](const std::string& body) {
    const Answers daemon({body});
    Engine engine(daemon.path);
    const Status read = engine.for_each("/tasks", [](const Json& task) -> Status {
      return task == 2 ? Status(invalid("two")) : Status();
    });
    return read.ok() ? "" : read.error().message;
  };
  CHECK(error_of("[1]").empty());
  CHECK(error_of("[1,") == "the daemon's answer ends in the middle of a list");
  CHECK(error_of("[1,2,3]") == "two");
}

}  // namespace
}  // namespace es::cli
