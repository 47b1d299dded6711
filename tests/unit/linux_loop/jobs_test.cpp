// The thread pool: order, limits, cancellation and shutdown.

#include "platform/linux/loop/jobs.h"

#include <doctest.h>

#include <thread>
#include <vector>

#include "platform/linux/loop/mailbox.h"

namespace es::loop::jobs_test {

struct SerialQueue {
  Loop loop;
  Mailbox mailbox{loop, 2 * Jobs::kMaxJobs};
  std::vector<int> ran;    // on the pool's thread
  std::vector<int> ended;  // on the loop's
  std::optional<Jobs> jobs;

  SerialQueue() {
    jobs.emplace([this](std::function<void()> work) { mailbox.post(std::move(work)); }, 1);
  }
  uint64_t add(int number) {
    return jobs->start(
        [this, number](const Job&) {
          ran.push_back(number);
          return Status();
        },
        [this, number](const Status& status) { ended.push_back(status.ok() ? number : -number); });
  }
  // Occupies the thread until the job is cancelled.
  uint64_t block() {
    return jobs->start([](const Job& job) { return job.cancellation().sleep(hours(1)); },
                       [this](const Status&) { ended.push_back(0); });
  }
  bool run_loop() {
    return loop.run_until(loop.now() + seconds(10), [this] { return jobs->count() == 0; });
  }
};

TEST_CASE("a pool with one thread runs jobs in order, also while the loop does not run") {
  SerialQueue it;
  for (const int number : {1, 2, 3}) it.add(number);
  Status waited;
  std::thread([&] {
    waited = it.jobs->run_and_wait([&]() -> Status {
      it.ran.push_back(4);
      return invalid("four");
    });
  }).join();
  CHECK(waited.error().message == "four");
  it.add(5);
  it.jobs->wait_until_idle();
  CHECK(it.ran == std::vector<int>{1, 2, 3, 4, 5});
  CHECK(it.ended.empty());
  REQUIRE(it.run_loop());
  CHECK(it.ended == std::vector<int>{1, 2, 3, 5});
}

TEST_CASE("a cancelled job reports nothing, and does not run if it was queued") {
  SerialQueue it;
  const uint64_t running = it.block();
  const uint64_t queued = it.add(1);
  it.add(2);
  it.jobs->cancel(queued);
  it.jobs->cancel(running);
  REQUIRE(it.run_loop());
  CHECK(it.ran == std::vector<int>{2});
  CHECK(it.ended == std::vector<int>{2});
}

TEST_CASE("a full pool refuses jobs, and its end drops those that are queued") {
  SerialQueue it;
  it.block();
  for (size_t i = 1; i < Jobs::kMaxJobs; ++i) it.add(1);
  it.add(2);
  REQUIRE(it.loop.run_until(it.loop.now() + seconds(10), [&] { return !it.ended.empty(); }));
  it.jobs.reset();
  bool is_delivered = false;
  it.mailbox.post([&] { is_delivered = true; });
  REQUIRE(it.loop.run_until(it.loop.now() + seconds(10), [&] { return is_delivered; }));
  CHECK(it.ran.empty());
  CHECK(it.ended == std::vector<int>{-2});
}

}  // namespace es::loop::jobs_test
