#include "platform/linux/layers/worker.h"

namespace es::layers {

Worker::Worker() : thread_([this] { run(); }) {}

Worker::~Worker() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  queue_changed_.notify_one();
  thread_.join();
}

bool Worker::post(std::function<void()> job) {
  {
    const std::lock_guard lock(mutex_);
    if (jobs_.size() >= kMaxJobs) return false;
    jobs_.push_back(std::move(job));
  }
  queue_changed_.notify_one();
  return true;
}

bool Worker::post_and_wait(const std::function<void()>& job) {
  bool is_done = false;
  std::condition_variable done;
  const bool posted = post([&] {
    job();
    const std::lock_guard lock(mutex_);
    is_done = true;
    done.notify_one();  // while locked: later, `done` may be gone
  });
  if (!posted) return false;
  std::unique_lock lock(mutex_);
  done.wait(lock, [&] { return is_done; });
  return true;
}

void Worker::run() {
  for (;;) {
    std::function<void()> job;
    {
      std::unique_lock lock(mutex_);
      queue_changed_.wait(lock, [this] { return stopping_ || !jobs_.empty(); });
      if (jobs_.empty()) return;
      job = std::move(jobs_.front());
      jobs_.pop_front();
    }
    job();
  }
}

}  // namespace es::layers
