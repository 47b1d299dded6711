#pragma once
// Mailbox: runs functions on the loop, in the order in which they were posted, and never drops one.
// It contains the only lock of this module. All other threads that post must have ended before the
// mailbox is destroyed.

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

#include "core/base/time.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"

namespace es::loop {

class Mailbox {
 public:
  // Must be created on the loop's thread. `capacity` (in functions) and `post_timeout`: see post().
  Mailbox(Loop& loop, size_t capacity, Duration post_timeout = seconds(1));
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;

  // Calls `work` in a later iteration of the loop. Any thread may post. While the mailbox is full,
  // other threads wait, but at most `post_timeout`, because the loop may itself wait for them to
  // end. The loop's own thread never waits, because only the loop can drain the queue. After the
  // timeout, `work` is queued beyond the capacity.
  void post(std::function<void()> work);

 private:
  void deliver();

  const size_t capacity_;
  const Duration post_timeout_;
  const std::thread::id loop_thread_ = std::this_thread::get_id();
  std::mutex mutex_;
  std::condition_variable not_full_;
  std::deque<std::function<void()>> queue_;  // guarded by mutex_
  Handle<uv_async_t> wake_;
};

}  // namespace es::loop
