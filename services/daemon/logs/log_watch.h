#pragma once
// LogWatch: tells the followers of logs when a log grows. A burst could overwrite the whole log between
// two of their polls. It is for the loop's thread, and needs one inotify instance for all of them.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "platform/linux/loop/readable.h"

namespace es::daemon {

class LogWatch {
 public:
  using Listener = std::function<void()>;

  explicit LogWatch(loop::Loop& loop) : loop_(loop) {}

  // Calls `listener` once, after the next write in the directory, if it still exists then. The caller
  // must also poll, because the directory may be missing, or the kernel may refuse.
  void await_write(const std::string& directory, const std::shared_ptr<Listener>& listener);

 private:
  void read_events();

  loop::Loop& loop_;
  std::optional<loop::Readable> inotify_;
  std::multimap<int, std::weak_ptr<Listener>> listeners_;  // by watch
};

}  // namespace es::daemon
