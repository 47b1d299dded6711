#include "services/daemon/logs/log_watch.h"

#include <sys/inotify.h>

#include <array>
#include <cstring>

namespace es::daemon {

void LogWatch::await_write(const std::string& directory,
                           const std::shared_ptr<Listener>& listener) {
  if (!inotify_) {
    os::FileHandle inotify(inotify_init1(IN_CLOEXEC | IN_NONBLOCK));
    if (!inotify) return;
    inotify_.emplace(loop_, std::move(inotify), [this] { read_events(); });
  }
  const int watch =
      inotify_add_watch(inotify_->file().get(), directory.c_str(), IN_MODIFY | IN_ONESHOT);
  if (watch < 0) return;
  for (auto [one, end] = listeners_.equal_range(watch); one != end;) {
    const std::shared_ptr<Listener> known = one->second.lock();
    one = !known || known == listener ? listeners_.erase(one) : std::next(one);
  }
  listeners_.emplace(watch, listener);
}

// Each watch ends with an event, also if its directory is removed.
void LogWatch::read_events() {
  std::array<char, 4'096> bytes{};
  const ssize_t size = read(inotify_->file().get(), bytes.data(), bytes.size());
  for (ssize_t at = 0; at < size;) {
    inotify_event event{};
    std::memcpy(&event, bytes.data() + at, sizeof event);
    at += static_cast<ssize_t>(sizeof event + event.len);
    while (const auto row = listeners_.extract(event.wd)) {
      if (const std::shared_ptr<Listener> listener = row.mapped().lock()) (*listener)();
    }
  }
}

}  // namespace es::daemon
