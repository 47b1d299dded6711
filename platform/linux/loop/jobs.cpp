#include "platform/linux/loop/jobs.h"

#include <poll.h>
#include <pthread.h>

#include <atomic>
#include <utility>

#include "platform/linux/os/os_error.h"
#include "platform/linux/os/socket_pair.h"

namespace es::loop {

void Job::post(std::function<void()> work) const {
  post_([cancellation = cancellation_, work = std::move(work)] {
    if (cancellation->check().ok()) work();
  });
}

Status Job::wait_for(std::function<void(const std::function<void()>&)> work) const {
  struct Signal {
    os::SocketPair ends;
    std::atomic<int> pending = 2;  // the result, and the return of `work`
  };
  const auto signal = std::make_shared<Signal>();
  ES_TRY(signal->ends, os::socket_pair());
  post([signal, work = std::move(work)] {
    const auto wake = [signal] {
      if (--signal->pending == 0) shutdown(signal->ends.far.get(), SHUT_WR);
    };
    work(wake);
    wake();
  });
  while (signal->pending > 0)
    ES_CHECK(cancellation_->wait(signal->ends.near.get(), POLLIN, hours(1)));
  return {};
}

Jobs::~Jobs() {
  {
    const std::lock_guard lock(mutex_);
    queue_.clear();
  }
  for (const auto& [id, entry] : entries_) entry.job.cancellation_->cancel();
  wait_until_idle();
}

uint64_t Jobs::start(std::function<Status(const Job&)> work, Done<void> done) {
  const uint64_t id = ++last_id_;
  Entry& entry = entries_[id];
  entry.job.post_ = post_;
  entry.work = std::move(work);
  entry.done = std::move(done);
  const Status submitted =
      submit({id, [this, id, &entry] { post_end(id, entry.work(entry.job)); }});
  if (!submitted.ok()) post_end(id, submitted);
  return id;
}

Status Jobs::run_and_wait(const std::function<Status()>& work) {
  std::optional<Status> result;
  const auto run = [&] {
    Status status = work();
    const std::lock_guard lock(mutex_);
    result = std::move(status);
    ended_.notify_all();
  };
  ES_CHECK(submit({0, run}));
  std::unique_lock lock(mutex_);
  ended_.wait(lock, [&] { return result.has_value(); });
  return *result;
}

void Jobs::wait_until_idle() {
  std::unique_lock lock(mutex_);
  ended_.wait(lock, [this] { return threads_ == 0; });
}

void Jobs::cancel(uint64_t id) {
  const auto entry = entries_.find(id);
  if (entry == entries_.end()) return;
  entry->second.job.cancellation_->cancel();
  std::unique_lock lock(mutex_);
  const bool was_queued = queue_.remove_if([id](const Runnable& one) { return one.id == id; }) > 0;
  lock.unlock();
  if (was_queued) entries_.extract(entry);
}

// std::thread would throw if tasks have used up the processes of the board.
Status Jobs::submit(Runnable runnable) {
  const std::lock_guard lock(mutex_);
  if (threads_ + queue_.size() >= kMaxJobs) return over_limit("this node is busy; try again");
  if (threads_ >= max_threads_) {
    queue_.push_back(std::move(runnable));
    return {};
  }
  using Start = std::pair<Jobs*, std::function<void()>>;
  const auto thread_main = [](void* data) -> void* {
    const std::unique_ptr<Start> own(static_cast<Start*>(data));
    own->first->run_thread(std::move(own->second));
    return nullptr;
  };
  auto* const argument = new Start(this, std::move(runnable.run));
  pthread_t thread{};
  if (const int code = pthread_create(&thread, nullptr, thread_main, argument); code != 0) {
    delete argument;
    return os::os_error("cannot start a thread", code);
  }
  pthread_detach(thread);
  ++threads_;
  return {};
}

void Jobs::run_thread(std::function<void()> run) {
  for (;;) {
    // The work is freed before the pool counts as idle, because a leak check may follow at once.
    std::exchange(run, nullptr)();
    const std::lock_guard lock(mutex_);
    if (queue_.empty()) {
      --threads_;
      ended_.notify_all();  // while locked: afterwards, the pool may be gone
      return;
    }
    run = std::move(queue_.front().run);
    queue_.pop_front();
  }
}

void Jobs::post_end(uint64_t id, const Status& status) {
  post_([this, id, status, alive = std::weak_ptr<int>(alive_)] {
    if (alive.expired()) return;
    const auto ended = entries_.extract(id);
    if (ended.mapped().job.cancellation().check().ok()) ended.mapped().done(status);
  });
}

}  // namespace es::loop
