// The parts of the event loop: timers that never fire early, messages from other threads, and
// owners that are destroyed in their own callbacks.

#include "platform/linux/loop/loop.h"

#include <doctest.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <thread>
#include <vector>

#include "platform/linux/loop/mailbox.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/loop/signal_watch.h"
#include "platform/linux/loop/stream.h"
#include "platform/linux/loop/timer.h"

namespace es::loop {

namespace {

bool soon(Loop& loop, const std::function<bool()>& condition) {
  return loop.run_until(loop.now() + seconds(10), condition);
}

}  // namespace

TEST_CASE("timers fire once, in order, and never early") {
  Loop loop;
  const Instant began = loop.now();
  std::vector<int> order;
  std::vector<Duration> at;
  const auto record = [&](int which) {
    order.push_back(which);
    at.push_back(loop.now() - began);
  };
  Timer third(loop, [&] { record(3); }), first(loop, [&] { record(1); }),
      second(loop, [&] { record(2); }), never(loop, [&] { record(4); });
  // Armed in the order of their deadlines, so that a stall between these lines cannot change it.
  first.at(began - seconds(1));
  second.after(milliseconds(10));
  third.at(loop.now() + microseconds(20'500));
  never.after(milliseconds(5));
  never.cancel();
  CHECK(third.armed());
  REQUIRE(soon(loop, [&] { return order.size() == 3; }));
  CHECK(order == std::vector{1, 2, 3});
  CHECK(at[1] >= milliseconds(10));
  CHECK(at[2] >= microseconds(20'500));
  CHECK_FALSE(third.armed());
}

TEST_CASE("a timer can be moved, and can be destroyed in its own callback") {
  Loop loop;
  int fired = 0;
  auto timer = std::unique_ptr<Timer>();
  timer = std::make_unique<Timer>(loop, [&] {
    if (++fired < 3) return timer->after(milliseconds(1));
    timer.reset();
  });
  timer->after(seconds(60));
  timer->after(milliseconds(1));
  REQUIRE(soon(loop, [&] { return timer == nullptr; }));
  CHECK(fired == 3);
}

TEST_CASE("functions posted by other threads run in order, even if the mailbox was full") {
  Loop loop;
  Mailbox box(loop, 100, hours(1));
  const auto here = std::this_thread::get_id();
  std::vector<int> seen;
  std::thread writer([&] {
    for (int i = 0; i < 2'000; ++i) {
      box.post([&, i] {
        CHECK(std::this_thread::get_id() == here);
        seen.push_back(i);
      });
    }
  });
  CHECK(soon(loop, [&] { return seen.size() == 2'000; }));
  writer.join();
  CHECK(std::is_sorted(seen.begin(), seen.end()));
}

TEST_CASE("a full mailbox blocks neither the loop nor a thread that the loop waits for") {
  Loop loop;
  constexpr Duration kPostTimeout = milliseconds(200);
  Mailbox box(loop, 2, kPostTimeout);
  std::vector<int> seen;
  const auto work = [&](int i) { return [&seen, i] { seen.push_back(i); }; };
  const Instant began = loop.now();
  for (int i = 0; i < 100; ++i) box.post(work(i));
  CHECK(loop.now() - began < kPostTimeout);
  const Instant full = loop.now();
  std::thread([&] { box.post(work(100)); }).join();
  CHECK(loop.now() - full >= kPostTimeout);
  CHECK(seen.empty());  // even the loop's own posts run in a later iteration
  REQUIRE(soon(loop, [&] { return seen.size() == 101; }));
  CHECK(std::is_sorted(seen.begin(), seen.end()));
}

TEST_CASE("signals arrive as callbacks") {
  Loop loop;
  int caught = 0;
  SignalWatch watch(loop, SIGUSR1, [&] { ++caught; });
  raise(SIGUSR1);
  CHECK(soon(loop, [&] { return caught == 1; }));
}

TEST_CASE("the loop runs until stop()") {
  Loop loop;
  Timer forever(loop, [] {});
  forever.after(hours(1));
  Timer soon_after(loop, [&] { loop.stop(); });
  soon_after.after(milliseconds(1));
  loop.run();
  CHECK(forever.armed());
  CHECK_FALSE(loop.run_until(loop.now() + milliseconds(5), [] { return false; }));
}

TEST_CASE(
    "a readable file calls back until it is read, and its watch can be destroyed in its own "
    "callback") {
  Loop loop;
  int ends[2];
  REQUIRE(pipe(ends) == 0);
  const os::FileHandle to(ends[1]);
  int calls = 0;
  std::unique_ptr<Readable> watch;
  watch = std::make_unique<Readable>(loop, os::FileHandle(ends[0]), [&] {
    if (++calls == 2) watch.reset();
  });
  CHECK_FALSE(loop.run_until(loop.now() + milliseconds(5), [&] { return calls > 0; }));
  REQUIRE(::write(to.get(), "x", 1) == 1);
  REQUIRE(soon(loop, [&] { return watch == nullptr; }));
  CHECK(calls == 2);
  CHECK(fcntl(ends[0], F_GETFD) == -1);  // the pipe was closed with the watch
}

namespace {

// Sends back what it reads, and destroys itself in the callback for the end of the stream.
struct EchoServer {
  EchoServer(Loop& loop, std::unique_ptr<EchoServer>& self, const Handle<uv_pipe_t>& listener)
      : pipe(loop.native(), this, init_pipe), owner(self) {
    REQUIRE(uv_accept(listener.stream(), pipe.stream()) == 0);
    REQUIRE(start_reading<&EchoServer::on_read>(pipe) == 0);
  }
  void on_read(ssize_t size, const char* bytes) {
    if (size < 0) return owner.reset();
    CHECK(write<&EchoServer::on_written>(pipe, std::string(bytes, static_cast<size_t>(size))) == 0);
  }
  void on_written(int status) { written += status == 0 ? 1 : 0; }

  Handle<uv_pipe_t> pipe;
  std::unique_ptr<EchoServer>& owner;
  int written = 0;
};

struct Listener {
  explicit Listener(Loop& on, int descriptor) : loop(on), pipe(on.native(), this, init_pipe) {
    REQUIRE(uv_pipe_open(pipe.get(), descriptor) == 0);
    REQUIRE(listen<&Listener::on_connection>(pipe, 1) == 0);
  }
  void on_connection(int status) {
    REQUIRE(status == 0);
    echo = std::make_unique<EchoServer>(loop, echo, pipe);
  }

  Loop& loop;
  Handle<uv_pipe_t> pipe;
  std::unique_ptr<EchoServer> echo;
};

}  // namespace

TEST_CASE("a stream reads and writes for its owner, which can be destroyed in the callback") {
  Loop loop;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;  // the kernel chooses a name
  os::FileHandle listening(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  REQUIRE(bind(listening.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(sa_family_t)) ==
          0);
  socklen_t size = sizeof address;
  REQUIRE(getsockname(listening.get(), reinterpret_cast<sockaddr*>(&address), &size) == 0);
  Listener listener(loop, listening.release());
  {
    const os::FileHandle client(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    REQUIRE(::connect(client.get(), reinterpret_cast<const sockaddr*>(&address), size) == 0);
    REQUIRE(::write(client.get(), "hello", 5) == 5);
    REQUIRE(soon(loop, [&] { return listener.echo && listener.echo->written == 1; }));
    char response[8];
    CHECK(::read(client.get(), response, sizeof response) == 5);
  }
  CHECK(soon(loop, [&] { return !listener.echo; }));
}

}  // namespace es::loop
