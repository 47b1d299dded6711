// A response from a board, which the client reads. For any bytes in any pieces, the parser ends with a
// response or an error message.

#include "services/shared/http/response_parser.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es;
  fuzz::Input input(data, size);
  const uint8_t options = input.byte();
  size_t body_bytes = 0;
  std::function<bool(std::string_view)> on_body;
  if ((options & 1) != 0)
    on_body = [&](std::string_view chunk) { return (body_bytes += chunk.size()) < 1'000; };
  http::ResponseParser parser((options & 2) != 0, on_body);
  const size_t piece_bytes = size_t{1} << (options >> 4);
  Status fed;
  for (std::string_view rest = input.view();
       fed.ok() && !parser.is_complete() && !parser.was_stopped();) {
    if (rest.empty()) {
      fed = parser.feed_end();
      break;
    }
    fed = parser.feed(rest.substr(0, piece_bytes));
    rest.remove_prefix(std::min(piece_bytes, rest.size()));
  }
  ES_ASSERT(fed.ok() ? body_bytes + parser.take().body.size() <= size
                     : !fed.error().message.empty());
  return 0;
}
