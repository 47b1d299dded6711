#pragma once
// Jobs: the thread pool, for functions that block. Jobs start in the order of the calls, so a pool
// with one thread is a serial queue. A thread ends when the queue is empty: a node without jobs has
// none of these threads.

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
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
  // Drops the queued jobs, cancels the running ones, and waits for them. Calls no `done`.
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

  // Runs `work` as a job, in its turn, and blocks until it has ended. Unlike the other functions,
  // this one is for other threads than the loop's, and it works while the loop does not run. Pre:
  // not called by a job of this pool; the pool outlives the call. Errors: those of `work`, kLimit,
  // kIo (no thread).
  Status run_and_wait(const std::function<Status()>& work);
  // Blocks until all jobs have run; their `done` still needs the loop. An owner calls it at its end
  // if queued jobs must not be cancelled. Pre: no job waits for the loop.
  void wait_until_idle();

  // The jobs of start() whose result has not yet reached the loop.
  size_t count() const { return entries_.size(); }

 private:
  struct Entry {
    Job job;
    std::function<Status(const Job&)> work;
    Done<void> done;
  };
  struct Runnable {
    uint64_t id;  // 0: of run_and_wait()
    std::function<void()> run;
  };

  Status submit(Runnable runnable);
  void run_thread(std::function<void()> run);
  void post_end(uint64_t id, const Status& status);

  const Post post_;
  const size_t max_threads_;
  // Only the loop's thread changes this, so only it destroys what the callbacks of a job hold.
  std::map<uint64_t, Entry> entries_;
  uint64_t last_id_ = 0;
  std::mutex mutex_;
  std::condition_variable ended_;  // a thread, or a job of run_and_wait()
  std::list<Runnable> queue_;      // guarded by mutex_; empty unless max_threads_ threads run
  size_t threads_ = 0;             // guarded by mutex_
  std::shared_ptr<int> alive_ = std::make_shared<int>();
};

}  // namespace es::loop
