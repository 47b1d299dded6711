#pragma once
// FileWatch: notices that a path may have another content: its file was written, replaced, created
// or removed, or something was mounted there. Follows symbolic links, also to a file or directory
// that does not exist yet. See inotify(7).

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "core/base/result.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/loop/timer.h"

namespace es::loop {

class FileWatch {
 public:
  // `path`: absolute. `changed` is called soon after a change, once for several. It is also called
  // after changes of other files in the same directories, and after any mount.
  FileWatch(Loop& loop, std::string path, std::function<void()> changed);

  // No effect if it has started. Errors: kNotFound, kIo.
  Status start();
  void stop();

 private:
  void on_event();
  void update_watches();

  Loop& loop_;
  const std::string path_;
  std::optional<Readable> inotify_;
  std::optional<Readable> mounts_;
  std::set<int> watches_;  // of inotify_
  Timer changed_;
};

}  // namespace es::loop
