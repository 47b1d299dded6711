// Byte streams between two nodes, over a link that can lose messages.

#include "services/daemon/streams/stream_relay.h"

#include <doctest.h>
#include <signal.h>
#include <sys/socket.h>

namespace es::daemon {

namespace {

struct StreamFixture {
  static constexpr NodeId kManager{{0, 1}};
  static constexpr NodeId kWorker{{0, 2}};

  static os::FileHandle connect_to(os::FileHandle& other_end) {
    int ends[2];
    REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0);
    other_end = os::FileHandle(ends[1]);
    return os::FileHandle(ends[0]);
  }

  StreamRelay::Ports ports_of(NodeId self) {
    return {loop,
            self,
            [this](NodeId, const driver::Envelope& envelope) {
              if (messages_to_lose > 0)
                --messages_to_lose;
              else
                in_flight.push_back(envelope);
              return Status();
            },
            [this](NodeId one) { return one == down; },
            [this](NodeId, const wire::StreamTarget&, const Done<StreamRelay::Accepted>& done) {
              done(StreamRelay::reaching(refusal ? Result<os::FileHandle>(*refusal)
                                                 : connect_to(task)));
            },
            milliseconds(800),
            keepalive_interval};
  }

  void open() {
    signal(SIGPIPE, SIG_IGN);
    manager.open(kWorker, {}, [this](const Status& status) {
      answer = status;
      return status.ok() ? connect_to(client) : os::FileHandle();
    });
    run_until([this] { return answer.has_value(); });
  }

  void turn() {
    for (const driver::Envelope& envelope : std::exchange(in_flight, {})) {
      if (const auto* input = std::get_if<wire::StreamInput>(&envelope.content))
        worker.receive(kManager, *input);
      else
        manager.receive(kWorker, std::get<wire::StreamOutput>(envelope.content));
    }
    uv_run(loop.native(), UV_RUN_NOWAIT);
  }

  void run_until(const std::function<bool()>& condition) {
    const Instant deadline = loop.now() + seconds(30);
    while (!condition() && loop.now() < deadline) turn();
    REQUIRE(loop.now() < deadline);
  }

  std::string read_to_end(const os::FileHandle& from) {
    std::string text;
    run_until([&] {
      char buffer[1 << 16];
      const ssize_t size = read(from.get(), buffer, sizeof buffer);
      if (size > 0) text.append(buffer, static_cast<size_t>(size));
      return size == 0 || (size < 0 && errno != EAGAIN);
    });
    return text;
  }

  Duration keepalive_interval = seconds(10);
  int messages_to_lose = 0;
  NodeId down = {};
  std::optional<Error> refusal = {};
  std::vector<driver::Envelope> in_flight = {};
  std::optional<Status> answer = {};
  os::FileHandle client = {};
  os::FileHandle task = {};
  loop::Loop loop = {};
  StreamRelay manager{ports_of(kManager)};
  StreamRelay worker{ports_of(kWorker)};
};

}  // namespace

TEST_CASE("a stream stays open in one direction after the other has ended") {
  StreamFixture it;
  it.open();
  REQUIRE(write(it.client.get(), "ask", 3) == 3);
  shutdown(it.client.get(), SHUT_WR);
  CHECK(it.read_to_end(it.task) == "ask");
  REQUIRE(write(it.task.get(), "answer", 6) == 6);
  it.task = {};
  CHECK(it.read_to_end(it.client) == "answer");
}

TEST_CASE("a client that does not read stops the task, and loses nothing when the task ends") {
  StreamFixture it;
  it.open();
  const std::string chunk(8'192, 'x');
  size_t sent_bytes = 0;
  for (int i = 0; i < 2'000; ++i) {
    sent_bytes +=
        static_cast<size_t>(std::max<ssize_t>(write(it.task.get(), chunk.data(), chunk.size()), 0));
    it.turn();
  }
  CHECK(sent_bytes > wire::kStreamWindowBytes);
  CHECK(sent_bytes < 2'000 * chunk.size() / 4);  // the window, and the buffers of two sockets
  it.task = {};
  CHECK(it.read_to_end(it.client).size() == sent_bytes);
}

TEST_CASE("a lost segment ends the stream before any later byte") {
  StreamFixture it;
  it.open();
  it.messages_to_lose = 1;
  REQUIRE(write(it.task.get(), "one", 3) == 3);
  it.run_until([&] { return it.messages_to_lose == 0; });
  REQUIRE(write(it.task.get(), "two", 3) == 3);
  CHECK(it.read_to_end(it.client).empty());
  CHECK(it.read_to_end(it.task).empty());
}

TEST_CASE("a node that counts as down may go on with a stream that it has opened") {
  StreamFixture it{.keepalive_interval = milliseconds(100)};
  it.open();
  it.down = it.kManager;
  it.run_until([&] {
    return !it.in_flight.empty() &&
           std::holds_alternative<wire::StreamOutput>(it.in_flight.back().content);
  });
  REQUIRE(write(it.client.get(), "last", 4) == 4);
  it.client = {};
  CHECK(it.read_to_end(it.task) == "last");
}

TEST_CASE("both ends of a stream close when the link falls silent") {
  StreamFixture it{.keepalive_interval = milliseconds(100)};
  it.open();
  it.messages_to_lose = INT32_MAX;
  CHECK(it.read_to_end(it.client).empty());
  CHECK(it.read_to_end(it.task).empty());
}

TEST_CASE("the answer to a stream that cannot be opened") {
  StreamFixture it;
  std::string expected;
  SUBCASE("the node is silent") {
    it.messages_to_lose = INT32_MAX;
    expected = "it does not answer";
  }
  SUBCASE("the node refuses") {
    it.refusal = unavailable("no");
    expected = "no";
  }
  it.open();
  REQUIRE_FALSE(it.answer->ok());
  CHECK(it.answer->error().message == expected);
}

}  // namespace es::daemon
