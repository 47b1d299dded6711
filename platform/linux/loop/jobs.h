#pragma once
// Jobs: runs functions that block, each on a thread of its own. A node without jobs has none of
// these threads.

#include <pthread.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "core/base/result.h"
#include "platform/linux/os/cancellation.h"

namespace es::loop {

template <class T>
using Done = std::function<void(Result<T>)>;
// Runs a function on the loop's thread. Called from any thread; keeps the order, and loses none.
using Post = std::function<void(std::function<void()>)>;

// What a job's own thread can use.
class Job {
 public:
  const os::Cancellation& cancellation() const { return *cancellation_; }

  // Runs `work` on the loop's thread, unless the job is cancelled by then.
  void tell(std::function<void()> work) const;

  // The same, but waits for an answer. After a cancellation, the job ends without it; so only
  // `work` itself may use references to the job's variables, and not what it leaves for later.
  template <class T>
  Result<T> ask(std::function<void(Done<T>)> work) const {
    const auto answer = std::make_shared<std::optional<Result<T>>>();
    ES_CHECK(wait_for([answer, work = std::move(work)](const std::function<void()>& wake) {
      work([answer, wake](Result<T> result) {
        answer->emplace(std::move(result));
        wake();
      });
    }));
    return std::move(**answer);
  }

 private:
  friend class Jobs;
  Status wait_for(std::function<void(const std::function<void()>& wake)> work) const;

  Post post_;
  std::shared_ptr<os::Cancellation> cancellation_ = std::make_shared<os::Cancellation>();
};

class Jobs {
 public:
  static constexpr size_t kMaxJobs = 4096;  // more fail with kLimit

  Jobs(Post post, size_t max_threads) : post_(std::move(post)), max_threads_(max_threads) {}
  // Cancels all jobs, and waits for their threads.
  ~Jobs();

  // Calls `done` on the loop's thread, in a later turn. Returns the job's number.
  uint64_t start(std::function<Status(const Job&)> work, Done<void> done);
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
  // `done` is not called afterwards. Does nothing if the job has ended.
  void cancel(uint64_t number);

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
  void end(uint64_t number, const Status& status);

  Post post_;
  size_t max_threads_;
  size_t threads_ = 0;
  std::map<uint64_t, Entry> entries_;
  uint64_t last_number_ = 0;
  uint64_t last_started_ = 0;
  std::shared_ptr<int> alive_ = std::make_shared<int>();
};

}  // namespace es::loop
