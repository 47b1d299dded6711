#pragma once
// FileEvents: learns from fanotify which files of a tree may have changed, so that a round need not walk
// it (docs/internals/design/volumes.md#tracking). Its mark is on the whole file system, which costs
// no memory for each directory. A thread of its own empties the kernel's queue.

#include <map>
#include <memory>
#include <mutex>
#include <set>

#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/mirrors/entry.h"
#include "platform/linux/os/socket_pair.h"

namespace es::mirrors {

// The files that a round must examine.
struct Suspects {
  // True for a directory with all that is in it.
  std::map<std::string, bool> paths = {};
  // Files that may be in the tree under another name.
  std::set<Inode> inodes = {};
  std::set<std::string> open_paths = {};  // for writing
  bool is_complete = true;                // otherwise, any file may have changed
};

class FileEvents {
 public:
  // Errors: kUnsupported, kIo.
  static Result<std::shared_ptr<FileEvents>> open(const layers::RootedDir& root);
  FileEvents(const FileEvents&) = delete;
  FileEvents& operator=(const FileEvents&) = delete;
  ~FileEvents();

  // Returns true if this is the directory whose events it has, and the kernel still has its mark on the
  // file system that the directory is on now. An unmount drops the mark without an event.
  bool watches(const layers::RootedDir& root) const;
  // Returns what has changed since the last call, and what is open for writing now. Blocks.
  Suspects take(const layers::RootedDir& root);
  // Like take(), but the next call returns these suspects again.
  Suspects peek(const layers::RootedDir& root);
  // Returns true if the next take() will be incomplete.
  bool has_lost_track();

 private:
  class Batch;

  FileEvents() = default;
  void run();
  void drain();
  // Adds the open files and the queue to the suspects.
  void collect(const layers::RootedDir& root);

  os::FileHandle queue_;
  // A descriptor would keep the disk from being unmounted, so the root is opened for each use.
  std::string root_path_;
  Inode root_;
  std::mutex mutex_;
  Suspects suspects_;
  size_t suspect_bytes_ = 0;
  bool had_inner_mount_ = false;  // at the last collect()
  os::SocketPair stop_;
  loop::Jobs thread_{[](const std::function<void()>&) {}, 1};
};

}  // namespace es::mirrors
