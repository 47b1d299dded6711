#pragma once
// Worker: a thread that runs jobs in order.

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

namespace es::layers {

class Worker {
 public:
  static constexpr size_t kMaxJobs = 4096;  // bounds the queue while the disk is slow

  Worker();
  // Finishes all jobs.
  ~Worker();

  // Returns false if there are too many jobs, and drops this one.
  [[nodiscard]] bool post(std::function<void()> job);
  // Posts the job, and waits until it is done. Returns false if there are too many jobs. Pre:
  // called from another thread.
  [[nodiscard]] bool post_and_wait(const std::function<void()>& job);

 private:
  void run();

  std::mutex mutex_;
  std::condition_variable queue_changed_;
  std::deque<std::function<void()>> jobs_;  // guarded by mutex_
  bool stopping_ = false;                   // guarded by mutex_
  std::thread thread_;
};

}  // namespace es::layers
