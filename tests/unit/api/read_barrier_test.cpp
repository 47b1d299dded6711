// Reads without a quorum.

#include "doctest/doctest.h"
#include "tests/unit/api/api_fixture.h"

namespace es::daemon::api {

TEST_CASE("only a GET request that accepts a stale answer gets one, with its age") {
  struct Case {
    bool has_quorum;
    const char* method;
    const char* target;
    const char* cache_control;
    int status;
    const char* age;
  };
  for (const Case& one : {
           Case{true, "GET", "/nodes", "max-stale", 200, ""},
           Case{true, "GET", "/nodes", "only-if-cached", 200, "1"},
           Case{false, "GET", "/nodes", "", 503, ""},
           Case{false, "GET", "/nodes", "no-cache", 503, ""},
           Case{false, "GET", "/nodes", "max-stale", 200, "42"},
           Case{false, "GET", "/services/none", "max-stale", 404, "42"},
           Case{false, "POST", "/edgeswarm/v1/services/none/run", "max-stale", 503, ""},
       }) {
    CAPTURE(std::string(one.target));
    CAPTURE(std::string(one.cache_control));
    ApiFixture it;
    it.cluster.has_quorum = one.has_quorum;
    RecordedResponse response;
    http::Request request;
    request.method = one.method;
    request.target = *http::parse_target(one.target);
    request.headers = {{"Cache-Control", one.cache_control}};
    it.api.handle(std::move(request), response.responder());
    it.cluster.deliver();
    CHECK(response.status == one.status);
    CHECK(http::find_header(response.headers, "Age").value_or("") == one.age);
  }
}

}  // namespace es::daemon::api
