// A joiner's request to a manager ends with a reply or an error.

#include "platform/linux/transport/join_call.h"

#include <memory>
#include <optional>

#include "tests/unit/linux_transport/members.h"

namespace es::transport::test {

namespace {

Result<std::string> call_manager(loop::Loop& loop, const SocketAddress& manager,
                                 const crypto::Digest& ca_digest, std::string request,
                                 Duration timeout = seconds(5)) {
  std::optional<Result<std::string>> result;
  std::unique_ptr<JoinCall> call;
  call = std::make_unique<JoinCall>(loop, manager, ca_digest, std::move(request), timeout,
                                    [&](Result<std::string> reply) {
                                      CHECK_FALSE(result.has_value());
                                      result = std::move(reply);
                                      call.reset();
                                    });
  CHECK_FALSE(result.has_value());
  REQUIRE(soon(loop, [&] { return result.has_value(); }));
  return *result;
}

}  // namespace

TEST_CASE("a joiner's request gets a reply or an error") {
  loop::Loop loop;
  const Cluster cluster, other;
  Port manager(loop, cluster.member(NodeRole::kManager));
  manager.handler = [&](ConnectionId id, std::string_view) {
    CHECK(manager.transport.send(id, std::string(100'000, 'c')).ok());
  };
  const auto digest = cluster.ca.certificate().digest();
  CHECK(call_manager(loop, manager.address, digest, "join").value().size() == 100'000);
  CHECK(manager.messages.back().second == "join");
  REQUIRE(soon(loop, [&] { return manager.transport.connection_count() == 0; }));

  CHECK(call_manager(loop, manager.address, other.ca.certificate().digest(), "join").error().code ==
        Errc::kUnauthorized);
  CHECK(call_manager(loop, manager.address, digest, std::string(65'537, 'x')).error().code ==
        Errc::kLimit);
  CHECK(call_manager(loop, {"board-1", 2377}, digest, "join").error().code == Errc::kUnavailable);
  manager.handler = nullptr;
  CHECK(call_manager(loop, manager.address, digest, "join", milliseconds(100)).error().code ==
        Errc::kTimeout);
  manager.transport.stop_listening();
  const auto gone = call_manager(loop, manager.address, digest, "join");
  CHECK(gone.error().code == Errc::kUnavailable);
  CHECK(gone.error().message.find(manager.address.to_string()) == 0);
}

}  // namespace es::transport::test
