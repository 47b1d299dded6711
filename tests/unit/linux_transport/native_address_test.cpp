// Conversion of socket addresses.

#include <doctest.h>

#include <array>
#include <string>
#include <vector>

#include "platform/linux/transport/native_address.h"

namespace es::transport {

TEST_CASE("converting the kernel's addresses") {
  struct Case {
    const char* ip;
    const char* back;
  };
  for (const Case& c : {Case{"192.0.2.7", "192.0.2.7"}, Case{"2001:db8::1", "2001:db8::1"},
                        Case{"::ffff:192.0.2.7", "192.0.2.7"}, Case{"::1", "::1"}}) {
    CAPTURE(c.ip);
    const auto native = to_native({c.ip, 2377});
    REQUIRE(native.ok());
    CHECK(from_native(reinterpret_cast<const sockaddr*>(&*native)) == SocketAddress{c.back, 2377});
  }
  for (const char* ip : {"", "localhost", "192.0.2", "192.0.2.7 ", "fe80::1%eth0"})
    CHECK_FALSE(to_native({ip, 1}).ok());
  CHECK(from_native(
            reinterpret_cast<const sockaddr*>(std::array<char, sizeof(sockaddr_storage)>{}.data()))
            .empty());
}

}  // namespace es::transport
