#pragma once
// BackgroundThread: runs one function below the priority of other programs. Unlike std::thread, it
// reports an error if tasks have used up the processes of the board.

#include <pthread.h>

#include <functional>
#include <optional>

#include "core/base/result.h"

namespace es::os {

class BackgroundThread {
 public:
  BackgroundThread() = default;
  ~BackgroundThread() { join(); }
  BackgroundThread(const BackgroundThread&) = delete;
  BackgroundThread& operator=(const BackgroundThread&) = delete;

  // Pre: it was not started before. Errors: kIo.
  Status start(std::function<void()> work);
  // Waits until the function has returned, if it was started.
  void join();

 private:
  std::function<void()> work_;
  std::optional<pthread_t> thread_;
};

}  // namespace es::os
