#pragma once
// Jobs: runs functions that block, each on a thread of its own. A node without jobs has none of
// these threads.

#include <pthread.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "core/base/done.h"
#include "core/base/result.h"
#include "platform/linux/os/cancellation.h"

namespace es::loop {

// Runs a function on the loop's thread. Called from any thread; keeps the order, and loses none.
using Post = std::function<void(std::function<void()>)>;

// The interface that a running job uses, on its own thread.
class Job {
 public:
  const os::Cancellation& cancellation() const { return *cancellation_; }

  // Runs `work` on the loop's thread, unless the job is cancelled by then.
  void post(std::function<void()> work) const;

  // Runs `work` on the loop's thread, and blocks until it has passed a result to its argument.
  // After a cancellation, returns without the result. Therefore only `work` itself may refer to the
  // job's variables, not any callback that it leaves behind. Errors: those of `work`; kPrecondition
  // if cancelled; kIo.
  template <class T>
  Result<T> call(std::function<void(Done<T>)> work) const {
    const auto outcome = std::make_shared<std::optional<Result<T>>>();
    ES_CHECK(wait_for([outcome, work = std::move(work)](const std::function<void()>& wake) {
      work([outcome, wake](Result<T> result) {
        outcome->emplace(std::move(result));
        wake();
      });
    }));
    return std::move(**outcome);
  }

 private:
  friend class Jobs;
  Status wait_for(std::function<void(const std::function<void()>& wake)> work) const;

  Post post_;
  std::shared_ptr<os::Cancellation> cancellation_ = std::make_shared<os::Cancellation>();
};

class Jobs {
 public:
  // Queued and running jobs. Bounds the memory of the queue; further jobs fail with kLimit.
  static constexpr size_t kMaxJobs = 4096;

  Jobs(Post post, size_t max_threads) : post_(std::move(post)), max_threads_(max_threads) {}
  // Cancels all jobs, and waits for their threads.
  ~Jobs();

  // Runs `work` as soon as fewer than `max_threads` jobs run, then calls `done` in a later
  // iteration of the loop. Returns the job's ID. Errors of `done`: those of `work`, kLimit, kIo (no
  // thread).
  uint64_t start(std::function<Status(const Job&)> work, Done<void> done);
  // Starts a job that returns a value. Returns the job's ID. Errors of `done`: those of `work`,
  // kLimit, kIo (no thread).
  template <class T>
  uint64_t start(std::function<Result<T>(const Job&)> work, Done<T> done) {
    const auto value = std::make_shared<T>();
    return start(
        [value, work = std::move(work)](const Job& job) -> Status {
          ES_TRY(*value, work(job));
          return {};
        },
        [value, done = std::move(done)](const Status& status) {
          done(status.ok() ? Result<T>(std::move(*value)) : status.error());
        });
  }
  // Cancels a job; its `done` is not called. Does nothing if the job has ended.
  void cancel(uint64_t id);

  size_t count() const { return entries_.size(); }

 private:
  struct Entry {
    Job job;
    std::function<Status(const Job&)> work;
    Done<void> done;
    Done<void> end;  // from any thread
    std::optional<pthread_t> thread;
  };

  void start_threads();
  void end(uint64_t id, const Status& status);

  Post post_;
  size_t max_threads_;
  size_t threads_ = 0;
  std::map<uint64_t, Entry> entries_;
  uint64_t last_id_ = 0;
  uint64_t last_started_ = 0;
  std::shared_ptr<int> alive_ = std::make_shared<int>();
};

}  // namespace es::loop
