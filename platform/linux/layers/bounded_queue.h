#pragma once
// BoundedQueue: passes items from one thread to another. Each waits for the other one, and each can
// end the work with an error.

#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>

#include "core/base/result.h"

namespace es::layers {

template <class T>
class BoundedQueue {
 public:
  explicit BoundedQueue(size_t capacity) : capacity_(capacity) {}

  // Waits while the queue is full. Errors: that of close().
  Status push(T item) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return items_.size() < capacity_ || end_; });
    if (end_) return *end_;
    items_.push_back(std::move(item));
    changed_.notify_one();
    return {};
  }

  // Waits for an item. Returns nothing at the end. Errors: that of close(), after the last item.
  Result<std::optional<T>> pop() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return !items_.empty() || end_; });
    if (items_.empty()) {
      ES_CHECK(*end_);
      return std::optional<T>();
    }
    std::optional<T> item(std::move(items_.front()));
    items_.pop_front();
    changed_.notify_one();
    return item;
  }

  // The producer calls this at its end, and the consumer after an error. The first call counts.
  void close(Status status) {
    const std::lock_guard lock(mutex_);
    if (!end_) end_ = std::move(status);
    changed_.notify_all();
  }

 private:
  const size_t capacity_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<T> items_;  // guarded by mutex_, like `end_`
  std::optional<Status> end_;
};

}  // namespace es::layers
