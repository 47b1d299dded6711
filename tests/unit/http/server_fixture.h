#pragma once
// A server with its own loop and directory, and raw clients in the same thread.

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "platform/linux/loop/loop.h"
#include "platform/linux/os/file_handle.h"
#include "services/shared/http/server.h"

namespace es::http {

// Responds by path, and records the requests for the test.
class TestHandler : public Handler {
 public:
  std::unique_ptr<BodySink> stream(const Request& head, const Responder& responder) override;
  void handle(Request request, Responder responder) override;

  std::vector<Request> requests;
  std::vector<Responder> held;  // open responses to /hold
  std::string streamed;         // bytes sent to /stream
  bool stream_ended = false;
  bool stream_lost = false;
  bool pauses = false;
  int gone_count = 0;
};

class TestServer {
 public:
  explicit TestServer(ServerOptions options = {});
  ~TestServer();

  // Runs the loop until the condition holds. Returns false after 10 seconds.
  bool wait(const std::function<bool()>& condition);
  // Runs the loop once, without waiting.
  void turn() { uv_run(loop_.native(), UV_RUN_NOWAIT); }

 private:
  loop::Loop loop_;  // destroyed after the server

 public:
  TestHandler handler;
  std::string directory;
  std::string path;
  std::unique_ptr<Server> server;
};

// A client that sends exactly these bytes.
class RawClient {
 public:
  explicit RawClient(TestServer& server);

  void send(std::string_view bytes);  // runs the loop while the server reads
  void end();                         // shuts down its sending side
  // Reads until the response contains `text`, and returns everything so far; empty after 10
  // seconds.
  std::string read_until(std::string_view text);
  std::string read_to_end();
  bool read_some();  // false at the end of the connection
  const std::string& received() const { return received_; }
  int descriptor() const { return connection_.get(); }

 private:
  TestServer& server_;
  os::FileHandle connection_;
  bool ended_ = false;
  std::string received_;
};

}  // namespace es::http
