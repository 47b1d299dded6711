// A server that hangs cannot hold a pull for ever.

#include "platform/linux/tls_client/connection.h"

#include <arpa/inet.h>
#include <doctest.h>
#include <sys/socket.h>

#include <array>

#include "platform/linux/os/file_handle.h"

namespace es::tls_client {

TEST_CASE("a server that sends nothing, or only single bytes, times out") {
  const os::FileHandle listener(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
  socklen_t size = sizeof address;
  REQUIRE(bind(listener.get(), reinterpret_cast<sockaddr*>(&address), size) == 0);
  REQUIRE(listen(listener.get(), 1) == 0);
  REQUIRE(getsockname(listener.get(), reinterpret_cast<sockaddr*>(&address), &size) == 0);
  const os::Cancellation never;
  const auto connection =
      connect_tcp("127.0.0.1", ntohs(address.sin_port), milliseconds(400), never).value();
  const os::FileHandle server(accept(listener.get(), nullptr, nullptr));

  std::array<char, 100> buffer;
  CHECK(connection->read(buffer).error().code == Errc::kTimeout);
  // A byte does not give the server new time.
  REQUIRE(send(server.get(), "x", 1, 0) == 1);
  static_cast<void>(connection->read(buffer).ok());
  const Instant begun = os::steady_now();
  CHECK(connection->read(buffer).error().code == Errc::kTimeout);
  CHECK(os::steady_now() - begun < milliseconds(400));
}

}  // namespace es::tls_client
