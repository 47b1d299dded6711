// Tasks' output between nodes, over a connection that is too slow.

#include "services/daemon/log_relay.h"

#include <doctest.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <vector>

#include "platform/linux/os/wall_clock.h"

namespace es::daemon {

namespace {

constexpr NodeId kSelf{{0, 1}};
constexpr NodeId kOther{{0, 2}};

// A node without output of its own, and its connection to another node.
struct RelayFixture {
  explicit RelayFixture(Duration keepalives = seconds(10)) : keepalive_interval(keepalives) {}

  Status send(const driver::Envelope& envelope) {
    if (is_full) return Error{Errc::kLimit, "the queue is full"};
    if (const auto* chunk = std::get_if<wire::LogChunk>(&envelope.content))
      chunks.push_back(*chunk);
    if (const auto* stop = std::get_if<wire::LogStop>(&envelope.content))
      stopped.push_back(stop->stream);
    return {};
  }

  Duration keepalive_interval;
  bool is_full = false;
  std::vector<wire::LogChunk> chunks;
  std::vector<uint64_t> stopped;
  loop::Loop loop;
  LogRelay relay{{loop, kSelf, [](TaskId) { return std::string("/nowhere"); },
                  [](TaskId) { return false; },
                  [this](NodeId, const driver::Envelope& envelope) { return send(envelope); },
                  keepalive_interval}};
};

}  // namespace

TEST_CASE("the lines that arrived are shown before the end of a stream that cannot go on") {
  RelayFixture fixture;
  std::vector<wire::LogBatch> batches;
  const uint64_t stream = fixture.relay.open(
      kOther, {}, [&](wire::LogBatch batch) { batches.push_back(std::move(batch)); });
  fixture.is_full = true;
  wire::LogChunk chunk{stream, {}};
  chunk.batch.records.push_back({WallTime{1}, false, true, "hello"});
  fixture.relay.receive(kOther, chunk);
  REQUIRE(batches.size() == 2);
  CHECK(batches[0].records.size() == 1);
  CHECK(batches[1].end);
}

TEST_CASE("lines that did not fit into a full queue are sent when there is room") {
  RelayFixture fixture;
  fixture.is_full = true;
  wire::LogRequest request;
  request.task = TaskId{{0, 3}};
  fixture.relay.receive(kOther, wire::LogSubscribe{7, request});
  fixture.loop.run_until(fixture.loop.now() + milliseconds(50), [] { return false; });
  fixture.is_full = false;
  CHECK(fixture.loop.run_until(fixture.loop.now() + seconds(5),
                               [&] { return !fixture.chunks.empty(); }));
  REQUIRE(fixture.chunks.size() == 1);
  CHECK(fixture.chunks[0].stream == 7);
  CHECK(fixture.chunks[0].batch.end);
}

TEST_CASE("lines that were written before the clock was set back are shown") {
  char directory[] = "/tmp/edgeswarm-relay-XXXXXX";
  REQUIRE(mkdtemp(directory) != nullptr);
  char frame[64];
  const int64_t ahead = (os::wall_now() + hours(1)).ns / 1'000'000'000;
  std::snprintf(frame, sizeof frame, "%010lld.000000000 oF hello\n", static_cast<long long>(ahead));
  std::ofstream(std::string(directory) + "/log.0000000000000000") << frame;
  loop::Loop loop;
  LogRelay relay{{loop, kSelf, [&](TaskId) { return std::string(directory); },
                  [](TaskId) { return true; },
                  [](NodeId, const driver::Envelope&) { return Status(); }}};
  size_t lines = 0;
  bool ended = false;
  relay.open(kSelf, {}, [&](const wire::LogBatch& batch) {
    lines += batch.records.size();
    ended = ended || batch.end;
  });
  CHECK(loop.run_until(loop.now() + seconds(5), [&] { return ended; }));
  CHECK(lines == 1);
  std::filesystem::remove_all(directory);
}

TEST_CASE("a quiet task's log stays open as long as its node sends keepalives") {
  RelayFixture fixture(milliseconds(20));
  wire::LogRequest request;
  request.follow = true;
  fixture.relay.receive(kOther, wire::LogSubscribe{7, request});
  CHECK(fixture.loop.run_until(fixture.loop.now() + seconds(5),
                               [&] { return fixture.chunks.size() >= 3; }));
  for (const wire::LogChunk& chunk : fixture.chunks) {
    CHECK(chunk.batch.records.empty());
    CHECK_FALSE(chunk.batch.end);
  }

  std::vector<wire::LogBatch> batches;
  const auto keep = [&](wire::LogBatch batch) { batches.push_back(std::move(batch)); };
  const uint64_t alive = fixture.relay.open(kOther, request, keep);
  const Instant end = fixture.loop.now() + milliseconds(300);
  fixture.loop.run_until(end + seconds(5), [&] {
    fixture.relay.receive(kOther, wire::LogChunk{alive, {}});
    return fixture.loop.now() >= end;
  });
  CHECK(batches.empty());
  // The other node stops sending
  CHECK(fixture.loop.run_until(fixture.loop.now() + seconds(5), [&] { return !batches.empty(); }));
  REQUIRE(batches.size() == 1);
  CHECK(batches[0].error == "cannot reach the task's node");
}

TEST_CASE("slow: a log waits for a node that has answered, but not for a silent one") {
  RelayFixture fixture;
  constexpr NodeId kSlow{{0, 3}};
  std::vector<NodeId> ended;
  const auto open = [&](NodeId node) {
    return fixture.relay.open(node, {}, [&ended, node](wire::LogBatch) { ended.push_back(node); });
  };
  fixture.relay.receive(kSlow, wire::LogChunk{open(kSlow), {}});
  open(kOther);
  // Well before three keepalives are missed.
  CHECK(fixture.loop.run_until(fixture.loop.now() + seconds(15), [&] { return !ended.empty(); }));
  CHECK(ended == std::vector{kOther});
  fixture.relay.peer_lost(kSlow);
}

TEST_CASE("a node that sends too much, or impossible lines, only loses its own stream") {
  RelayFixture fixture;
  std::vector<wire::LogBatch> batches;
  const auto keep = [&](wire::LogBatch batch) { batches.push_back(std::move(batch)); };
  const auto line_of = [](uint64_t stream, size_t bytes) {
    wire::LogChunk chunk{stream, {}};
    chunk.batch.records.push_back({WallTime{1}, false, true, std::string(bytes, 'x')});
    return chunk;
  };
  const uint64_t floods = fixture.relay.open(kOther, {}, keep);
  fixture.relay.pause(floods, true);
  fixture.relay.receive(kOther, line_of(floods, 10));
  fixture.relay.receive(kOther, line_of(floods, 10));
  REQUIRE(batches.size() == 2);
  CHECK(batches[1].end);
  const uint64_t lies = fixture.relay.open(kOther, {}, keep);
  fixture.relay.receive(kOther, line_of(lies, 5'000'000));
  REQUIRE(batches.size() == 3);
  CHECK(batches[2].records.empty());
  CHECK(batches[2].end);
}

TEST_CASE("a node that sends a log without a reader is told to stop each time") {
  RelayFixture fixture;
  fixture.relay.receive(kOther, wire::LogChunk{77, {}});
  fixture.relay.receive(kOther, wire::LogChunk{77, {}});
  fixture.relay.receive(kOther, wire::LogChunk{78, {{}, true, {}}});
  CHECK(fixture.stopped == std::vector<uint64_t>{77, 77});
}

TEST_CASE("a followed log ends with an error when the node leaves the cluster") {
  auto fixture = std::make_unique<RelayFixture>();
  bool ended = false;
  wire::LogRequest request;
  request.follow = true;
  fixture->relay.open(kSelf, request,
                      [&](const wire::LogBatch& batch) { ended = ended || batch.end; });
  fixture.reset();
  CHECK(ended);
}

}  // namespace es::daemon
