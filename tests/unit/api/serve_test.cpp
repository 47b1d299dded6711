// Not a test: serves the API over the fake cluster, to try clients on it:
// `ES_API_SOCKET=/tmp/x.sock unit_api -ns -tc=serve`.

#include <cstdlib>

#include "doctest/doctest.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/api/docker_api.h"
#include "services/shared/http/server.h"
#include "tests/unit/api/fake_cluster.h"

namespace es::daemon::api {
namespace {

TEST_CASE("serve" * doctest::skip()) {
  const char* path = std::getenv("ES_API_SOCKET");
  REQUIRE(path != nullptr);
  FakeCluster cluster;
  DockerApi api(cluster.backends());
  http::ServerOptions options;
  options.path = path;
  options.common_headers = DockerApi::common_headers(cluster.host);
  loop::Loop loop;
  auto server = http::Server::open(loop, std::move(options), api);
  REQUIRE_MESSAGE(server.ok(), server.error().message);
  std::unique_ptr<loop::Timer> ticks;
  ticks = std::make_unique<loop::Timer>(loop, [&] {
    cluster.tick();
    ticks->after(milliseconds(20));
  });
  ticks->after({});
  loop.run();
}

}  // namespace
}  // namespace es::daemon::api
