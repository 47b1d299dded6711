// The output of tasks between two nodes, over a link that can be full, silent or hostile.

#include "services/daemon/logs/log_stream.h"

#include <doctest.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <vector>

#include "core/wire/codec.h"
#include "platform/linux/os/wall_clock.h"

namespace es::daemon {

namespace {

struct LogFixture {
  static constexpr NodeId kReader{{0, 1}};
  static constexpr NodeId kOwner{{0, 2}};

  explicit LogFixture(Duration keepalives = seconds(10)) : keepalive_interval(keepalives) {
    REQUIRE(mkdtemp(directory.data()) != nullptr);
  }
  ~LogFixture() {
    reader.reset();
    std::filesystem::remove_all(directory);
  }

  std::unique_ptr<StreamRelay> relay_of(NodeId self) {
    const auto send = [this](NodeId to, const driver::Envelope& envelope) -> Status {
      if (link_error) return Error{*link_error, "the link has failed"};
      if (to == kReader || to == kOwner) in_flight.push_back(envelope);
      return {};
    };
    const auto send_log = [this](const wire::LogRequest& request) -> Result<StreamRelay::Endpoint> {
      ES_TRY(LogSource source, LogSource::open(request, directory, std::nullopt));
      ++requests;
      return {std::make_shared<LogSender>(
          loop, watch, std::move(source), [this] { return directory; }, [] { return false; })};
    };
    return std::make_unique<StreamRelay>(StreamRelay::Ports{loop,
                                                            self,
                                                            send,
                                                            [](NodeId) { return false; },
                                                            {},
                                                            milliseconds(200),
                                                            keepalive_interval,
                                                            send_log});
  }

  void write_lines(size_t count, const std::string& text,
                   WallTime time = WallTime{1'000'000'000}) const {
    char head[32];
    std::snprintf(head, sizeof head, "%010lld.000000000 oF ",
                  static_cast<long long>(time.ns / 1'000'000'000));
    std::ofstream file(directory + "/log.0000000000000000", std::ios::app);
    for (size_t i = 0; i < count; ++i) file << head << text << "\n";
  }

  std::shared_ptr<LogReceiver> open(NodeId node, bool follows = false) {
    wire::LogRequest request;
    request.follow = follows;
    return LogReceiver::open(*reader, node, request, [this](wire::LogBatch batch) {
      lines += batch.records.size();
      if (batch.end) ends.push_back(batch.error);
    });
  }

  bool run_until(const std::function<bool()>& condition, Duration limit = seconds(20)) {
    const Instant deadline = loop.now() + limit;
    while (!condition() && loop.now() < deadline) {
      for (const driver::Envelope& envelope : std::exchange(in_flight, {})) {
        const auto* input = std::get_if<wire::StreamInput>(&envelope.content);
        if (input != nullptr) stream = input->stream;
        if (input != nullptr && input->segment.is_reset) ++resets;
        if (is_owner_silent) continue;
        if (input != nullptr)
          owner->receive(kReader, *input);
        else
          reader->receive(kOwner, std::get<wire::StreamOutput>(envelope.content));
      }
      uv_run(loop.native(), UV_RUN_NOWAIT);
    }
    return condition();
  }
  // Returns true if the condition has stayed true for many periods of the relay's timer.
  bool stays(const std::function<bool()>& condition) {
    return !run_until([&] { return !condition(); }, milliseconds(300));
  }

  // Opens a stream whose other end the test plays.
  std::shared_ptr<LogReceiver> open_hostile() {
    is_owner_silent = true;
    stream = sequence = 0;
    auto receiver = open(kOwner, true);
    REQUIRE(run_until([this] { return stream != 0 && in_flight.empty(); }));
    return receiver;
  }
  void send_line(size_t bytes) {
    const wire::LogBatch batch{{{WallTime{1}, false, true, std::string(bytes, 'x')}}, false, {}};
    reader->receive(
        kOwner, wire::StreamOutput{stream, {.data = wire::encode(batch), .sequence = sequence++}});
  }

  Duration keepalive_interval;
  std::string directory = "/tmp/edgeswarm-logs-XXXXXX";
  std::optional<Errc> link_error;
  bool is_owner_silent = false;
  std::vector<driver::Envelope> in_flight;
  uint64_t stream = 0;
  uint64_t sequence = 0;
  size_t requests = 0;
  size_t resets = 0;
  size_t lines = 0;
  std::vector<std::string> ends;  // the error of each stream that has ended
  loop::Loop loop;
  LogWatch watch{loop};
  std::unique_ptr<StreamRelay> reader = relay_of(kReader);
  std::unique_ptr<StreamRelay> owner = relay_of(kOwner);
};

using Ends = std::vector<std::string>;

}  // namespace

TEST_CASE("a write to a log wakes each of its followers once, without a poll") {
  LogFixture it;
  int calls = 0;
  const auto new_listener = [&] { return std::make_shared<LogWatch::Listener>([&] { ++calls; }); };
  const auto first = new_listener();
  const auto second = new_listener();
  for (const auto& listener : {first, first, second, new_listener()})
    it.watch.await_write(it.directory, listener);
  it.write_lines(3, "a burst");
  REQUIRE(it.run_until([&] { return calls > 0; }));
  CHECK(calls == 2);
}

TEST_CASE("a log of many batches and segments arrives whole, from another node and from this one") {
  for (const NodeId node : {LogFixture::kOwner, LogFixture::kReader}) {
    LogFixture it;
    it.write_lines(300, std::string(1'000, 'x'));
    it.write_lines(10'000, "");
    it.open(node);
    REQUIRE(it.run_until([&] { return !it.ends.empty(); }));
    CHECK(it.ends == Ends{""});
    CHECK(it.lines == 10'300);
  }
}

TEST_CASE("a paused reader gets one batch, and the rest when it goes on") {
  LogFixture it;
  it.write_lines(300, std::string(1'000, 'x'));
  const auto receiver = it.open(LogFixture::kOwner);
  receiver->pause(true);
  REQUIRE(it.run_until([&] { return it.lines > 0; }));
  CHECK(it.stays([&, first = it.lines] { return it.lines == first && first < 300; }));
  receiver->pause(false);
  CHECK(it.run_until([&] { return it.lines == 300; }));
}

TEST_CASE("the lines that arrived are shown before the end of a stream that cannot go on") {
  LogFixture it;
  it.open_hostile();
  it.link_error = Errc::kUnavailable;
  it.send_line(5);
  CHECK(it.lines == 1);
  CHECK(it.ends == Ends{"cannot reach the task's node"});
}

TEST_CASE("lines that did not fit into a full queue are sent when there is room") {
  LogFixture it;
  it.open(LogFixture::kOwner, true);
  REQUIRE(it.run_until([&] { return it.requests == 1; }));
  it.link_error = Errc::kLimit;
  it.write_lines(1, "hello");
  CHECK(it.stays([&] { return it.lines == 0 && it.ends.empty(); }));
  it.link_error.reset();
  CHECK(it.run_until([&] { return it.lines == 1; }));
  CHECK(it.ends.empty());
}

TEST_CASE("lines that were written before the clock was set back are shown") {
  LogFixture it;
  it.write_lines(1, "hello", os::wall_now() + hours(1));
  it.open(LogFixture::kReader);
  CHECK(it.run_until([&] { return !it.ends.empty(); }));
  CHECK(it.lines == 1);
}

TEST_CASE("slow: a quiet task's log stays open as long as its node sends keepalives") {
  LogFixture it(milliseconds(500));
  it.open(LogFixture::kOwner, true);
  CHECK_FALSE(it.run_until([&] { return !it.ends.empty(); }, seconds(3)));
  it.is_owner_silent = true;
  CHECK(it.run_until([&] { return !it.ends.empty(); }));
  CHECK(it.ends == Ends{"cannot reach the task's node"});
}

TEST_CASE("a log that is not followed waits for a node that is sending, but not for a silent one") {
  LogFixture it;
  it.open_hostile();
  const uint64_t busy = it.stream;
  it.open(LogFixture::kOwner);
  it.open(NodeId{{0, 3}});
  CHECK(it.run_until([&] {
    it.reader->receive(LogFixture::kOwner, wire::StreamOutput{busy, {.sequence = it.sequence++}});
    return !it.ends.empty();
  }));
  CHECK(it.ends.size() == 1);
  CHECK(it.run_until([&] { return it.ends.size() == 2; }));
}

TEST_CASE("a node that sends too much, or impossible lines, only loses its own stream") {
  LogFixture it;
  it.open_hostile()->pause(true);
  it.send_line(10);
  it.send_line(10);
  CHECK(it.lines == 1);
  it.open_hostile();
  it.send_line(5'000);
  CHECK(it.lines == 1);
  CHECK(it.ends == Ends(2, "the task's node sent invalid log data"));
}

TEST_CASE("a node that sends a log without a reader is told to stop each time") {
  LogFixture it;
  const auto receiver = it.open_hostile();
  it.send_line(1);
  receiver->close();
  REQUIRE(it.run_until([&] { return it.resets == 1; }));
  it.send_line(1);
  it.send_line(1);
  CHECK(it.run_until([&] { return it.resets == 3; }));
  CHECK((it.lines == 1 && it.ends.empty()));
}

TEST_CASE("a node sends a limited number of logs, and a closed one makes room") {
  LogFixture it;
  std::vector<std::shared_ptr<LogReceiver>> open;
  for (size_t i = 0; i <= kMaxLogStreams; ++i) open.push_back(it.open(LogFixture::kOwner, true));
  REQUIRE(it.run_until([&] { return !it.ends.empty(); }));
  CHECK(it.ends == Ends{"the node is already sending too many logs"});
  open.front()->close();
  REQUIRE(it.run_until([&] { return it.resets == 1; }));
  it.open(LogFixture::kOwner, true);
  CHECK(it.run_until([&] { return it.requests == kMaxLogStreams + 1; }));
}

TEST_CASE("a followed log ends with an error when the node leaves the cluster") {
  LogFixture it;
  const auto receiver = it.open(LogFixture::kReader, true);
  REQUIRE(it.run_until([&] { return it.requests == 1; }));
  it.reader.reset();
  CHECK(it.ends == Ends{"this node has left the cluster"});
  receiver->close();
}

}  // namespace es::daemon
