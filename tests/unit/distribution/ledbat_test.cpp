// Ledbat on a model of a link: a queue that drains at a fixed rate.

#include "core/distribution/ledbat.h"

#include <doctest.h>

#include <algorithm>
#include <deque>
#include <string_view>
#include <vector>

namespace es::distribution {

namespace {

struct Bottleneck {
  struct Flow {
    Ledbat window;
    int64_t flight_bytes = 0;
  };
  struct Reply {
    size_t flow;
    int64_t bytes;
    Instant requested_at;
    Instant arrives_at;
  };

  int64_t bytes_per_second;
  Duration base_delay;
  std::vector<Flow> flows = {};
  std::deque<Reply> replies = {};
  Instant now = {};
  Instant free_at = {};
  Duration longest_queue = {};

  void request(size_t number) {
    Flow& flow = flows[number];
    const int64_t window = flow.window.window_bytes();
    const int64_t bytes = std::min(window, std::clamp<int64_t>(window / 2, 16 << 10, 64 << 10));
    for (; flow.flight_bytes + bytes <= window; flow.flight_bytes += bytes) {
      free_at = std::max(free_at, now) + seconds(bytes) / bytes_per_second;
      longest_queue = std::max(longest_queue, free_at - now);
      replies.push_back({number, bytes, now, free_at + base_delay});
    }
  }

  void add_flow() {
    flows.emplace_back();
    request(flows.size() - 1);
  }

  // Returns the used share of the link, in percent.
  int64_t run(Duration time) {
    int64_t bytes = 0;
    for (const Instant end = now + time; now < end; replies.pop_front()) {
      const Reply reply = replies.front();
      Flow& flow = flows[reply.flow];
      now = reply.arrives_at;
      flow.window.on_reply({now - reply.requested_at, reply.bytes, flow.flight_bytes,
                            static_cast<int64_t>(flows.size())});
      flow.flight_bytes -= reply.bytes;
      bytes += reply.bytes;
      request(reply.flow);
    }
    return 100 * bytes / (bytes_per_second * time.ms() / 1000);
  }
};

}  // namespace

TEST_CASE("ledbat: fills a link, and its queue stays far below an election timeout") {
  const struct {
    const char* name;
    int64_t bytes_per_second;
    int64_t base_delay_ms;
    int flows;
  } cases[] = {{"2 Mbit/s", 250'000, 2, 1},
               {"2 Mbit/s, four receivers", 250'000, 2, 4},
               {"2 Mbit/s, twenty receivers", 250'000, 2, 20},
               {"Wi-Fi", 3'000'000, 10, 2},
               {"a distant node", 2'500'000, 100, 1},
               {"1 Gbit/s", 125'000'000, 1, 1}};
  for (const auto& one : cases) {
    CAPTURE(std::string_view(one.name));
    Bottleneck link{one.bytes_per_second, milliseconds(one.base_delay_ms)};
    for (int flow = 0; flow < one.flows; ++flow) {  // each is a latecomer
      link.add_flow();
      link.run(seconds(2));
    }
    CHECK(link.run(seconds(20)) >= 85);
    CHECK(link.longest_queue.ms() <= 250);
  }
}

TEST_CASE("ledbat: the queue stays short during a transfer of an hour") {
  Bottleneck link{250'000, milliseconds(2)};
  link.add_flow();
  link.add_flow();
  link.run(hours(1));
  CHECK(link.longest_queue.ms() <= 250);
}

TEST_CASE("ledbat: yields to a lasting delay, but not to a few late replies") {
  Ledbat window;
  const auto reply = [&](int count, Duration round_trip) {
    for (int i = 0; i < count; ++i)
      window.on_reply({round_trip, 64 << 10, window.window_bytes(), 1});
    return window.window_bytes();
  };
  CHECK(reply(50, milliseconds(1)) == Ledbat::kMaxWindowBytes);
  CHECK(reply(3, seconds(1)) == Ledbat::kMaxWindowBytes);
  CHECK(reply(20, Ledbat::kTarget * 3) == Ledbat::kMinWindowBytes);
}

TEST_CASE("ledbat: a window that is not used does not grow") {
  Ledbat window;
  for (int i = 0; i < 100; ++i) window.on_reply({milliseconds(1), 100, 100, 1});
  CHECK(window.window_bytes() == Ledbat::kMinWindowBytes);
}

}  // namespace es::distribution
