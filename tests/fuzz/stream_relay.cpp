// The segments that another node sends to a StreamRelay, in any order and with any numbers.

#include "services/daemon/streams/stream_relay.h"

#include <csignal>
#include <memory>
#include <vector>

#include "platform/linux/os/socket_pair.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es;
  constexpr NodeId kSelf{{1, 1}};
  constexpr NodeId kPeer{{2, 2}};
  std::signal(SIGPIPE, SIG_IGN);
  fuzz::Input input(data, size);
  static loop::Loop loop;
  std::vector<os::FileHandle> far_ends;
  const auto open_socket = [&] {
    os::SocketPair pair = os::socket_pair().value();
    far_ends.push_back(std::move(pair.far));
    return std::move(pair.near);
  };
  uint64_t own_stream = 0;
  const auto send = [&](NodeId, const driver::Envelope& envelope) {
    if (const auto* sent = std::get_if<wire::StreamInput>(&envelope.content))
      own_stream = sent->stream;
    return Status();
  };
  auto relay = std::make_unique<daemon::StreamRelay>(daemon::StreamRelay::Ports{
      loop, kSelf, send, [](NodeId) { return false; },
      [&](NodeId, const wire::StreamTarget&, Done<daemon::StreamRelay::Accepted> done) {
        done(daemon::StreamRelay::reaching(open_socket()));
      }});
  relay->open(kPeer, wire::NodeAccess{},
              [&](const Status& answer) { return answer.ok() ? open_socket() : os::FileHandle(); });
  for (int i = 0; i < 64 && !input.done(); ++i) {
    const uint8_t bits = input.byte();
    const auto has = [&](int bit) { return (bits >> bit & 1) != 0; };
    const wire::StreamSegment segment{std::string(has(0) ? input.below(70'000) : 0, 'x'),
                                      input.number(),
                                      has(1),
                                      has(2),
                                      {},
                                      input.number(),
                                      false,
                                      false,
                                      input.number(),
                                      bits % 7 == 0};
    if (has(3))
      relay->receive(kPeer, wire::StreamOutput{own_stream, segment});
    else
      relay->receive(
          kPeer, wire::StreamInput{input.below(3), segment,
                                   has(4) ? std::optional<wire::StreamTarget>(wire::NodeAccess{})
                                          : std::nullopt});
    if (has(5)) uv_run(loop.native(), UV_RUN_NOWAIT);
    if (has(6) && has(7)) far_ends.clear();
  }
  relay.reset();
  uv_run(loop.native(), UV_RUN_DEFAULT);  // closes the handles
  return 0;
}
