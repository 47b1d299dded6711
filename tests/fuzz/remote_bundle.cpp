// A web server on the loopback interface answers the requests for a bundle with any status, range and
// length. Whatever is then read from the bundle must be its true content.

#include "services/onboard/updater/remote_bundle.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <csignal>
#include <mutex>
#include <thread>

#include "core/base/text.h"
#include "tests/fuzz/input.h"
#include "tests/fuzz/sample_bundle.h"

namespace {

using namespace es;

// With an input of zeros, this is the correct response.
std::string response_to(std::string_view request, std::string_view file, fuzz::Input& input) {
  constexpr std::array kStatuses{"206", "200", "304", "416", "404", "204"};
  const auto [first, last] =
      cut_at(cut_at(request.substr(request.find("Range: ")), '=').second, '-');
  const uint8_t faults = input.byte();
  const auto has = [&](unsigned bit) { return (faults >> bit & 1u) != 0; };
  const size_t begin = std::min<size_t>(
      has(0) ? input.below(file.size()) : leading_number<size_t>(first), file.size());
  std::string body(file.substr(
      begin, has(1) ? input.below(file.size()) : leading_number<size_t>(last) + 1 - begin));
  if (has(2) && !body.empty()) body[input.below(body.size())] ^= 1;
  const std::string range = has(3) ? input.text(40)
                                   : "bytes " + std::to_string(begin) + "-" +
                                         std::to_string(begin + body.size() - 1) + "/" +
                                         std::to_string(has(4) ? input.number() : file.size());
  return std::string("HTTP/1.1 ") + kStatuses[has(5) ? input.below(kStatuses.size()) : 0] +
         " X\r\nConnection: close\r\nETag: \"" + (has(6) ? "b" : "a") + "\"\r\n" +
         (range.empty() ? "" : "Content-Range: " + range + "\r\n") +
         "Content-Length: " + std::to_string(has(7) ? input.number() : body.size()) + "\r\n\r\n" +
         body;
}

class Server {
 public:
  explicit Server(std::string file) : file_(std::move(file)) {
    sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
    socklen_t size = sizeof address;
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    ES_ASSERT(bind(listener_.get(), generic, size) == 0 && listen(listener_.get(), 8) == 0 &&
              getsockname(listener_.get(), generic, &size) == 0);
    url = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port)) + "/a.bundle";
    thread_ = std::thread([this] { serve(); });
  }
  ~Server() {
    shutdown(listener_.get(), SHUT_RDWR);
    thread_.join();
  }
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  void follow(fuzz::Input input) {
    const std::lock_guard lock(mutex_);
    input_ = input;
  }

  std::string url;

 private:
  void serve() {
    while (const os::FileHandle client{accept(listener_.get(), nullptr, nullptr)}) {
      std::array<char, 4096> bytes{};
      (void)recv(client.get(), bytes.data(), bytes.size() - 1, 0);
      const std::string_view request(bytes.data());
      const std::lock_guard lock(mutex_);
      if (request.find("Range: ") != request.npos)
        (void)os::write_all(client.get(), response_to(request, file_, input_));
    }
  }

  const std::string file_;
  const os::FileHandle listener_{socket(AF_INET, SOCK_STREAM, 0)};
  std::mutex mutex_;
  fuzz::Input input_{nullptr, 0};  // guarded by mutex_
  std::thread thread_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  (void)std::signal(SIGPIPE, SIG_IGN);
  static const fuzz::SampleBundle sample;
  static Server server(sample.bytes);
  server.follow({data, size});
  const registry::Settings settings;
  const bundle::Trust trust{{bundle::signer_of(sample.key)}};
  client::channel::UrlCache cache;
  client::channel::RemoteBundle remote(registry::Url::parse(server.url).value(), settings, trust,
                                       cache, sample.directory.path() + "/download");
  const auto read_program = [&]() -> Result<std::string> {
    ES_CHECK(remote.check());
    ES_TRY(const bundle::BundleFile file, remote.download());
    ES_TRY(const auto source, file.read(file.parts().back()));
    return layers::read_all(*source, 1'000);
  };
  for (int run = 0; run < 2; ++run) {  // The second one has a cache, and perhaps half a download.
    const Result<std::string> program = read_program();
    ES_ASSERT(program.ok() ? *program == sample.program : size > 0);
  }
  remote.discard();
  server.follow({nullptr, 0});
  return 0;
}
