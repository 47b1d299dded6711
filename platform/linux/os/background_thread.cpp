#include "platform/linux/os/background_thread.h"

#include <sys/resource.h>

#include <utility>

#include "platform/linux/os/os_error.h"

namespace es::os {

namespace {

// Beside a busy program, such a thread gets a tenth of the processor, so its work still ends.
constexpr int kBackgroundNiceness = 10;

}  // namespace

Status BackgroundThread::start(std::function<void()> work) {
  work_ = std::move(work);
  const auto run = [](void* function) -> void* {
    setpriority(PRIO_PROCESS, 0, kBackgroundNiceness);  // on Linux, this affects only the thread
    (*static_cast<std::function<void()>*>(function))();
    return nullptr;
  };
  pthread_t thread{};
  if (const int code = pthread_create(&thread, nullptr, run, &work_); code != 0)
    return os_error("cannot start a thread", code);
  thread_ = thread;
  return {};
}

void BackgroundThread::join() {
  if (thread_) pthread_join(*std::exchange(thread_, std::nullopt), nullptr);
}

}  // namespace es::os
