#pragma once
// Readable: calls a function when a file descriptor is readable. A pipe also becomes readable at
// its end, and a pidfd when its process ends. The function may destroy the Readable.

#include <functional>

#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/os/file_handle.h"

namespace es::loop {

class Readable {
 public:
  // `event`: UV_PRIORITIZED for files of /proc, which are always readable.
  Readable(Loop& loop, os::FileHandle file, std::function<void()> ready,
           uv_poll_event event = UV_READABLE);
  Readable(const Readable&) = delete;
  Readable& operator=(const Readable&) = delete;

  const os::FileHandle& file() const { return file_; }

 private:
  void start();
  void on_ready(int status);

  os::FileHandle file_;
  std::function<void()> ready_;
  const uv_poll_event event_;
  Handle<uv_poll_t> handle_;  // last, so that it closes before the file
};

}  // namespace es::loop
