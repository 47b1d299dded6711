// The read-only socket. tests/e2e/tasks/test_read_only_socket.py tries every route of the daemon.

#include "doctest/doctest.h"
#include "services/daemon/api/read_only_api.h"
#include "tests/unit/api/api_fixture.h"

namespace es::daemon::api {
namespace {

std::shared_ptr<RecordedResponse> get_from(http::Handler& handler, const std::string& target) {
  auto response = std::make_shared<RecordedResponse>();
  http::Request request;
  request.method = "GET";
  request.target = *http::parse_target(target);
  handler.handle(std::move(request), response->responder());
  return response;
}

TEST_CASE("read-only: a new route is refused, even if its path fits a route on the list") {
  FakeCluster cluster;
  const auto reply = [](const CallPtr& call) { call->reply_empty(); };
  Extension later{{Route{"GET", "/later", Access::kAnyNode, reply},
                   Route{"GET", "/services/export", Access::kAnyNode, reply}}};
  DockerApi full(cluster.backends(), &later);
  ReadOnlyApi read_only(full);
  for (const std::string path : {"/later", "/services/export"}) {
    CAPTURE(path);
    CHECK(get_from(full, path)->status == 200);
    CHECK(get_from(read_only, path)->status == 403);
  }
}

TEST_CASE("read-only: a call counts until its work has ended, even if its client has left") {
  ApiFixture it;
  ReadOnlyApi read_only(it.api);
  const std::string logs = "/services/web/logs?stdout=1";
  for (int count = 0; count < 12; ++count) CHECK(get_from(read_only, logs)->status == 0);
  CHECK(get_from(read_only, logs)->status == 429);
  CHECK(get_from(read_only, "/version")->status == 200);
  CHECK(it.call("GET", logs)->status == 404);
  CHECK(get_from(read_only, logs)->status == 0);
  it.cluster.deliver();
}

}  // namespace
}  // namespace es::daemon::api
