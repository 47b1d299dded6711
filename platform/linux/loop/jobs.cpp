#include "platform/linux/loop/jobs.h"

#include <poll.h>
#include <sys/eventfd.h>

#include <atomic>

#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"

namespace es::loop {

void Job::post(std::function<void()> work) const {
  post_([cancellation = cancellation_, work = std::move(work)] {
    if (cancellation->check().ok()) work();
  });
}

Status Job::wait_for(std::function<void(const std::function<void()>&)> work) const {
  struct Signal {
    os::FileHandle event{eventfd(0, EFD_CLOEXEC)};
    std::atomic<int> pending = 2;  // the result, and the return of `work`
  };
  const auto signal = std::make_shared<Signal>();
  if (!signal->event) return os::os_error("cannot create an event");
  post([signal, work = std::move(work)] {
    const auto wake = [signal] {
      if (--signal->pending == 0) eventfd_write(signal->event.get(), 1);
    };
    work(wake);
    wake();
  });
  while (signal->pending > 0) ES_CHECK(cancellation_->wait(signal->event.get(), POLLIN, hours(1)));
  return {};
}

Jobs::~Jobs() {
  for (const auto& [id, entry] : entries_) entry.job.cancellation_->cancel();
  for (const auto& [id, entry] : entries_) {
    if (entry.thread) pthread_join(*entry.thread, nullptr);
  }
}

uint64_t Jobs::start(std::function<Status(const Job&)> work, Done<void> done) {
  const uint64_t id = ++last_id_;
  Entry& entry = entries_[id];
  entry.job.post_ = post_;
  entry.done = std::move(done);
  entry.end = [this, id, alive = std::weak_ptr<int>(alive_)](const Status& status) {
    post_([this, id, alive, status] {
      if (!alive.expired()) end(id, status);
    });
  };
  if (entries_.size() > kMaxJobs)
    entry.end(Error{Errc::kLimit, "this node is busy; try again"});
  else
    entry.work = std::move(work);
  start_threads();
  return id;
}

// std::thread would throw if tasks have used up the processes of the board.
void Jobs::start_threads() {
  const auto run = [](void* data) -> void* {
    const Entry& entry = *static_cast<Entry*>(data);
    entry.end(entry.work(entry.job));
    return nullptr;
  };
  for (auto next = entries_.upper_bound(last_started_);
       next != entries_.end() && threads_ < max_threads_; ++next) {
    last_started_ = next->first;
    Entry& entry = next->second;
    if (!entry.work) continue;
    pthread_t thread{};
    if (const int code = pthread_create(&thread, nullptr, run, &entry); code != 0) {
      entry.end(os::os_error("cannot start a thread", code));
      continue;
    }
    entry.thread = thread;
    ++threads_;
  }
}

void Jobs::cancel(uint64_t id) {
  const auto entry = entries_.find(id);
  if (entry == entries_.end()) return;
  entry->second.job.cancellation_->cancel();
  if (!entry->second.thread) entries_.extract(entry);
}

void Jobs::end(uint64_t id, const Status& status) {
  const auto ended = entries_.extract(id);
  if (!ended) return;
  const Entry& entry = ended.mapped();
  if (entry.thread) {
    pthread_join(*entry.thread, nullptr);
    --threads_;
  }
  start_threads();
  if (entry.job.cancellation().check().ok()) entry.done(status);
}

}  // namespace es::loop
