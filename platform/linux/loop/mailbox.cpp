#include "platform/linux/loop/mailbox.h"

#include <chrono>
#include <utility>

namespace es::loop {

Mailbox::Mailbox(Loop& loop, size_t capacity, Duration post_timeout)
    : capacity_(capacity),
      post_timeout_(post_timeout),
      wake_(loop.native(), this, [](uv_loop_t* on, uv_async_t* async) {
        return uv_async_init(
            on, async, [](uv_async_t* woken) noexcept { call_owner(woken, &Mailbox::deliver); });
      }) {}

void Mailbox::post(std::function<void()> work) {
  {
    std::unique_lock lock(mutex_);
    if (std::this_thread::get_id() != loop_thread_) {
      not_full_.wait_for(lock, std::chrono::nanoseconds(post_timeout_.ns),
                         [this] { return queue_.size() < capacity_; });
    }
    queue_.push_back(std::move(work));
  }
  uv_async_send(wake_.get());
}

void Mailbox::deliver() {
  // Takes only the functions queued so far: work that posts again must not keep the loop here.
  std::deque<std::function<void()>> batch;
  {
    const std::lock_guard lock(mutex_);
    batch.swap(queue_);
  }
  not_full_.notify_all();
  for (const auto& work : batch) work();
}

}  // namespace es::loop
