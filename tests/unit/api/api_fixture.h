#pragma once
// The API without sockets: the test passes a request and gets the response.

#include <memory>
#include <string>
#include <string_view>

#include "services/daemon/api/call.h"
#include "services/daemon/api/docker_api.h"
#include "services/shared/json/json.h"
#include "tests/unit/api/fake_cluster.h"

namespace es::daemon::api {

// Collects what a client would receive. The client can hang up.
class RecordedResponse : public http::Exchange {
 public:
  ~RecordedResponse() override { hang_up(); }

  int status = 0;  // 0: no response yet
  http::Headers headers;
  std::string body;
  bool finished = false;
  bool paused = false;
  size_t queued = 0;
  bool hangs_up_at_write = false;

  json::Json json() const;
  std::string message() const;  // the message of an error
  void hang_up();
  void drain();  // the client has read everything

  http::Responder responder();

  void send(http::Response response) override;
  void start(int with, http::Headers given) override;
  void write(std::string_view chunk) override {
    body += chunk;
    if (hangs_up_at_write) hang_up();
  }
  void finish() override { finished = true; }
  void abandon() override { status = -1; }
  size_t queued_bytes() const override { return queued; }
  void pause_body(bool on) override { paused = on; }

 private:
  std::weak_ptr<http::PendingResponse> pending_;
};

class ApiFixture {
 public:
  FakeCluster cluster;
  DockerApi api{cluster.backends()};

  // Sends a request. The response may come later.
  std::shared_ptr<RecordedResponse> begin(const std::string& method, const std::string& target,
                                          const std::string& body = {});
  // Sends a request and runs everything that is due.
  std::shared_ptr<RecordedResponse> call(const std::string& method, const std::string& target,
                                         const std::string& body = {});

  // Creates a service that runs, and returns its id.
  std::string create(const std::string& name, const std::string& more_of_spec = "");
};

}  // namespace es::daemon::api
