#include "platform/linux/os/message_socket.h"

#include <doctest.h>

#include "platform/linux/os/file.h"
#include "platform/linux/os/socket_pair.h"

namespace es::os {
namespace {

TEST_CASE("MessageSocket: what a hostile side can send") {
  using namespace std::string_view_literals;
  struct Case {
    const char* name;
    std::string_view bytes;
    Errc error;
  };
  const Case cases[] = {{"nothing", "", Errc::kUnavailable},
                        {"half a message", "M\0\0\2a"sv, Errc::kUnavailable},
                        {"an unknown type", "X\0\0\0"sv, Errc::kCorrupt},
                        {"one byte too many", "M\4\0\1"sv, Errc::kCorrupt},
                        {"an error", "E\0\0\2no"sv, Errc::kConflict}};
  for (const Case& one : cases) {
    CAPTURE(one.name);
    SocketPair pair = socket_pair().value();
    REQUIRE(write_all(pair.far.get(), one.bytes));
    pair.far = {};
    CHECK(MessageSocket({pair.near.get(), seconds(5), nullptr}).receive().error().code ==
          one.error);
  }
}

TEST_CASE("MessageSocket: a sender learns why the other side has closed the socket") {
  SocketPair pair = socket_pair().value();
  const MessageSocket sender({pair.near.get(), seconds(5), nullptr});
  const MessageSocket receiver({pair.far.get(), seconds(5), nullptr});
  REQUIRE(sender.send("").ok());
  REQUIRE(sender.send("never read").ok());
  CHECK(receiver.receive().value().empty());
  receiver.send_error(unavailable("the disk is full"));
  pair.far = {};
  CHECK(sender.send("more").error().message == "the disk is full");
}

}  // namespace
}  // namespace es::os
