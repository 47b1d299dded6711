#include "platform/linux/loop/file_watch.h"

#include <fcntl.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::loop {

namespace {

// Programs replace a file in several steps; this delay merges them.
constexpr Duration kFileDebounceDelay = milliseconds(100);
// Ends a cycle of symbolic links. Real chains have one or two.
constexpr int kMaxWatchedLinks = 8;

// `path`: absolute.
std::string parent_directory(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == 0 ? "/" : path.substr(0, slash);
}

// The absolute path to which a symbolic link points; empty if `path` is none.
std::string link_target(const std::string& path) {
  const std::string target = os::link_target(AT_FDCWD, path);
  return target.empty() || target.starts_with('/') ? target : parent_directory(path) + "/" + target;
}

}  // namespace

FileWatch::FileWatch(Loop& loop, std::string path, std::function<void()> changed)
    : loop_(loop), path_(std::move(path)), changed_(loop, [this, changed = std::move(changed)] {
        update_watches();  // first, or a change could be missed
        changed();
      }) {}

Status FileWatch::start() {
  if (inotify_) return {};
  os::FileHandle inotify(inotify_init1(IN_CLOEXEC | IN_NONBLOCK));
  if (!inotify) return os::os_error("cannot watch " + path_);
  os::FileHandle mounts(::open("/proc/self/mounts", O_RDONLY | O_CLOEXEC));
  if (!mounts) return os::os_error("cannot watch /proc/self/mounts");
  inotify_.emplace(loop_, std::move(inotify), [this] { on_event(); });
  mounts_.emplace(loop_, std::move(mounts), [this] { on_event(); }, UV_PRIORITIZED);  // proc(5)
  update_watches();
  return {};
}

void FileWatch::stop() {
  inotify_.reset();
  mounts_.reset();
  watches_.clear();
  changed_.cancel();
}

void FileWatch::on_event() {
  std::array<char, 4096> events;
  while (::read(inotify_->file().get(), events.data(), events.size()) > 0) {
  }
  if (!changed_.armed()) changed_.after(kFileDebounceDelay);
}

void FileWatch::update_watches() {
  const int inotify = inotify_->file().get();
  const std::set<int> before = std::exchange(watches_, {});
  const auto watch = [&](const std::string& path, uint32_t events) {
    const int added = inotify_add_watch(inotify, path.c_str(), events);
    if (added >= 0) watches_.insert(added);
    return added >= 0;
  };
  std::string path = path_;
  for (int i = 0; i < kMaxWatchedLinks && !path.empty(); ++i) {
    // The nearest directory that exists.
    std::string directory = parent_directory(path);
    while (!watch(directory, IN_CREATE | IN_MOVED_TO | IN_MOVE_SELF) && directory != "/")
      directory = parent_directory(directory);
    path = link_target(path);
  }
  watch(path_, IN_CLOSE_WRITE | IN_DELETE_SELF | IN_MOVE_SELF);
  for (const int old : before) {
    if (!watches_.contains(old)) inotify_rm_watch(inotify, old);
  }
}

}  // namespace es::loop
