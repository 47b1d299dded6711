// The response of a registry. The first byte is the size of its chunks.

#include "services/registry/challenge.h"
#include "services/registry/download.h"
#include "tests/fuzz/input.h"

namespace {

struct FuzzedServer final : es::tls_client::Connection {
  explicit FuzzedServer(es::fuzz::Input input)
      : chunk_size(size_t{1} + input.byte()), rest(input.view()) {}
  es::Status write(std::string_view) override { return {}; }
  es::Result<size_t> read(std::span<char> to) override {
    const size_t size = rest.copy(to.data(), std::min(to.size(), chunk_size));
    rest.remove_prefix(size);
    return size;
  }

  size_t chunk_size;
  std::string_view rest;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es::registry;
  const auto started = Download::start(std::make_unique<FuzzedServer>(es::fuzz::Input(data, size)),
                                       "GET", [](auto) {});
  if (!started.ok()) return 0;
  Download& download = **started;
  Challenge::parse(download.header("WWW-Authenticate"));
  const auto next = Url::parse("https://registry/v2/")->resolve(download.header("Location"));
  ES_ASSERT(!next.ok() ||
            (next->authority() + next->target).find_first_of(" \r\n") == std::string::npos);
  if (download.is_ok())
    ES_ASSERT(es::layers::read_all(download, 2 * size).value_or("").size() < size);
  else
    ES_ASSERT(!error_from_response(download.response()).message.empty());
  return 0;
}
