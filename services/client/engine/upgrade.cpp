#include "services/client/engine/upgrade.h"

#include <unistd.h>

#include "platform/linux/os/file.h"
#include "services/shared/http/response_parser.h"

namespace es::client {

Result<os::FileHandle> upgrade(const EngineClient& engine, const std::string& target,
                               const std::string& body) {
  ES_TRY(os::FileHandle socket, engine.connect());
  os::write_all(socket.get(),
                "POST " + target +
                    " HTTP/1.1\r\nHost: docker\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n"
                    "Content-Type: application/json\r\nContent-Length: " +
                    std::to_string(body.size()) + "\r\n\r\n" + body);
  http::ResponseParser parser(false, {});
  std::string head;
  // Byte by byte, because the stream follows at once.
  for (char c = 0; !parser.is_complete() && read(socket.get(), &c, 1) == 1;) {
    head += c;
    if (head.starts_with("HTTP/1.1 101 ") && head.ends_with("\r\n\r\n")) return socket;
    ES_CHECK(parser.feed({&c, 1}));
  }
  ES_CHECK(parser.feed_end());
  return error_of(parser.take());
}

}  // namespace es::client
