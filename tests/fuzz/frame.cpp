// Frames of a connection: a stream that is cut at arbitrary points gives the same frames as the
// whole stream.

#include <vector>

#include "platform/linux/transport/frame.h"
#include "tests/fuzz/input.h"

namespace {

using es::transport::FrameReader;

struct Parsed {
  std::vector<std::pair<uint8_t, std::string>> frames;
  bool failed = false;
  bool operator==(const Parsed&) const = default;
};

void read_all(FrameReader& reader, Parsed& parsed) {
  while (!parsed.failed) {
    auto frame = reader.next();
    parsed.failed = !frame.ok();
    if (parsed.failed || !*frame) return;
    parsed.frames.emplace_back((*frame)->kind, std::string((*frame)->payload));
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  es::fuzz::Input input(data, size);
  const size_t chunk_bytes = 1 + input.below(64);
  const size_t max_payload = 1 + input.below(4'096);
  const std::string bytes = input.rest();
  Parsed whole;
  FrameReader at_once(max_payload);
  at_once.append(bytes);
  read_all(at_once, whole);
  Parsed chunked;
  FrameReader reader(max_payload);
  for (size_t i = 0; i < bytes.size() && !chunked.failed; i += chunk_bytes) {
    reader.append(std::string_view(bytes).substr(i, chunk_bytes));
    read_all(reader, chunked);
  }
  ES_ASSERT(whole == chunked);
  return 0;
}
