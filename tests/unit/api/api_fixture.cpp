#include "tests/unit/api/api_fixture.h"

#include "doctest/doctest.h"

namespace es::daemon::api {

json::Json RecordedResponse::json() const {
  const auto parsed = json::parse(body);
  REQUIRE_MESSAGE(parsed.ok(), body);
  return *parsed;
}

std::string RecordedResponse::message() const { return json().value("message", std::string()); }

void RecordedResponse::hang_up() {
  const auto pending = pending_.lock();
  if (!pending) return;
  pending->exchange = nullptr;
  const auto drained = std::exchange(pending->drained_callback, nullptr);
  if (const auto callback = std::exchange(pending->gone_callback, nullptr)) callback();
}

void RecordedResponse::drain() {
  const auto pending = pending_.lock();
  if (!pending || !pending->drained_callback) return;
  const auto callback = pending->drained_callback;
  callback();
}

http::Responder RecordedResponse::responder() {
  const auto pending = std::make_shared<http::PendingResponse>(this);
  pending_ = pending;
  return http::Responder(pending);
}

void RecordedResponse::send(http::Response response) {
  CHECK(status == 0);
  status = response.status;
  headers = std::move(response.headers);
  body = std::move(response.body);
  finished = true;
}

void RecordedResponse::start(int with, http::Headers given) {
  CHECK(status == 0);
  status = with;
  headers = std::move(given);
}

std::shared_ptr<RecordedResponse> ApiFixture::begin(const std::string& method,
                                                    const std::string& target,
                                                    const std::string& body) {
  auto response = std::make_shared<RecordedResponse>();
  http::Request request;
  request.method = method;
  request.target = *http::parse_target(target);
  request.body = body;
  api.handle(std::move(request), response->responder());
  return response;
}

std::shared_ptr<RecordedResponse> ApiFixture::call(const std::string& method,
                                                   const std::string& target,
                                                   const std::string& body) {
  auto response = begin(method, target, body);
  for (int turns = 0; turns < 5 && response->status == 0; ++turns) cluster.deliver();
  return response;
}

std::string ApiFixture::create(const std::string& name, const std::string& more_of_spec) {
  const auto response =
      call("POST", "/v1.47/services/create",
           R"({"Name":")" + name + R"(","TaskTemplate":{"ContainerSpec":{"Image":"busybox"}})" +
               (more_of_spec.empty() ? "" : "," + more_of_spec) + "}");
  REQUIRE_MESSAGE(response->status == 201, response->body);
  for (int turns = 0; turns < 4; ++turns) cluster.tick();
  return response->json()["ID"].get<std::string>();
}

}  // namespace es::daemon::api
