#include "platform/linux/transport/direct_connection.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <thread>

#include "platform/linux/os/file.h"
#include "tests/unit/linux_transport/members.h"

namespace es::transport::test {

namespace {

struct DirectEnd {
  std::vector<DirectConnection> connections;
  TlsTransport transport;
  os::FileHandle program;  // what the stream's user reads and writes
  std::jthread thread;

  DirectEnd(loop::Loop& loop, const crypto::NodeIdentity& identity)
      : transport(
            loop, {},
            {.on_open = [](const Opened&) { FAIL("it must not become a link"); },
             .on_message = [](ConnectionId, std::string_view) {},
             .on_closed = [](ConnectionId, const Closed&) {},
             .on_direct = [this](DirectConnection one) { connections.push_back(std::move(one)); }},
            Logger()) {
    REQUIRE(transport.set_identity(identity).ok());
  }

  void start_pump(std::string unwritten) {
    int ends[2];
    REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
    program = os::FileHandle(ends[0]);
    thread = std::jthread(
        [local = LocalEnd{os::FileHandle(ends[1]), std::move(unwritten)},
         connection = std::move(connections[0])]() mutable { pump(local, connection); });
  }

  void send_all(std::string_view bytes) const {
    CHECK(os::write_all(program.get(), bytes));
    shutdown(program.get(), SHUT_WR);
  }

  std::string receive_all() const {
    std::string bytes;
    char chunk[5'000];
    for (ssize_t size; (size = read(program.get(), chunk, sizeof chunk)) > 0;)
      bytes.append(chunk, static_cast<size_t>(size));
    return bytes;
  }
};

}  // namespace

TEST_CASE("a direct connection carries both directions whole, and ends when a side is cut") {
  loop::Loop loop;
  const Cluster cluster;
  const auto first = cluster.member();
  const auto second = cluster.member();
  DirectEnd dialer(loop, first);
  DirectEnd listener(loop, second);
  const auto address = listener.transport.listen({"127.0.0.1", 0});
  REQUIRE(address.ok());
  dialer.transport.dial(*address, {.channel = Channel::kBulk, .ticket = 7});
  REQUIRE(soon(loop, [&] { return !dialer.connections.empty() && !listener.connections.empty(); }));
  CHECK(listener.connections[0].ticket == 7);
  CHECK(listener.connections[0].peer == first.self().node);
  const int remote = dialer.connections[0].socket.get();
  dialer.start_pump("");
  listener.start_pump("from the link, ");
  std::string bytes(3'000'001, 0);
  for (size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<char>(i % 251);

  SUBCASE("the answer follows the end of the request") {
    const std::jthread asking([&] { dialer.send_all(bytes); });
    CHECK((listener.receive_all() == "from the link, " + bytes));
    const std::jthread answering([&] { listener.send_all(bytes); });
    CHECK((dialer.receive_all() == bytes));
  }
  SUBCASE("bytes that are no record reach nobody") {
    CHECK(os::write_all(remote, std::string("\x17\x03\x03\x00\x20", 5) + std::string(32, 'x')));
    CHECK(listener.receive_all() == "from the link, ");
    CHECK(dialer.receive_all().empty());
  }
}

}  // namespace es::transport::test
