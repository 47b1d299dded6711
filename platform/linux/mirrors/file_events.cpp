#include "platform/linux/mirrors/file_events.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/fanotify.h>
#include <sys/socket.h>

#include <array>

#include "platform/linux/mirrors/open_files.h"
#include "platform/linux/mirrors/tree_reader.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/mount_table.h"
#include "platform/linux/os/os_error.h"

namespace es::mirrors {

// A `struct file_handle` with its bytes.
struct KernelHandle {
  uint32_t size = MAX_HANDLE_SZ;
  int type = 0;
  std::array<unsigned char, MAX_HANDLE_SZ> bytes = {};
  auto operator<=>(const KernelHandle&) const = default;

  file_handle* get() { return reinterpret_cast<file_handle*>(this); }
};

namespace {

constexpr uint64_t kEntryEvents = FAN_CREATE | FAN_DELETE | FAN_MOVE;
constexpr uint64_t kFileEvents = FAN_MODIFY | FAN_ATTRIB | FAN_CLOSE_WRITE;
// For about 30,000 paths. A walk costs little more than to examine so many.
constexpr size_t kMaxSuspectBytes = 4 << 20;
constexpr size_t kSuspectOverheadBytes = 80;
// The kernel merges the events of a file while they wait, and its queue has room for 16,384.
constexpr int kEventDelayMs = 50;
constexpr size_t kEventBufferBytes = 64 << 10;
// For more than a full queue. A round need not wait for the events that come after its start.
constexpr int kMaxReadsPerDrain = 256;

struct FileEvent {
  uint64_t mask = 0;
  std::optional<KernelHandle> file = {};
  std::optional<KernelHandle> directory = {};
  std::string name = {};
};

// Reads one event from the front of `bytes`, which the kernel has written.
FileEvent take_event(std::string_view& bytes) {
  std::string_view rest = bytes;
  const auto head = take_plain<fanotify_event_metadata>(rest);
  rest = bytes.substr(head.metadata_len, head.event_len - head.metadata_len);
  bytes.remove_prefix(head.event_len);
  FileEvent event{head.mask};
  while (!rest.empty()) {
    std::string_view info = rest;
    const auto info_head = take_plain<fanotify_event_info_header>(info);
    rest.remove_prefix(info_head.len);
    info.remove_prefix(sizeof(__kernel_fsid_t));
    KernelHandle handle{take_plain<uint32_t>(info), take_plain<int>(info)};
    info.copy(reinterpret_cast<char*>(handle.bytes.data()), handle.size);
    (info_head.info_type == FAN_EVENT_INFO_TYPE_FID ? event.file : event.directory) = handle;
    if (info_head.info_type == FAN_EVENT_INFO_TYPE_DFID_NAME)
      event.name = info.substr(handle.size, info.find('\0', handle.size) - handle.size);
  }
  return event;
}

Inode inode_at(int descriptor) {
  struct stat info{};
  return fstat(descriptor, &info) == 0 ? Inode{info.st_dev, info.st_ino} : Inode();
}

// The events say nothing about a mount inside the tree: neither that it has come, nor what changes in it.
bool has_inner_mount(const layers::RootedDir& root, const std::string& root_path) {
  const std::vector<os::MountEntry> mounts = os::parse_mountinfo(os::read_mountinfo());
  return mounts.empty() || std::ranges::any_of(mounts, [&](const os::MountEntry& mount) {
           if (!mount.mount_point.starts_with(root_path + "/")) return false;
           std::string path = mount.mount_point.substr(root_path.size() + 1);
           while (!path.empty() && !root.is_hidden(path)) path = layers::parent_path(path);
           return path.empty();
         });
}

}  // namespace

// Turns handles into paths as they are now. If a directory has moved since its event, the move has an
// event, too, which makes all that is in it suspect. Pre: the mutex is locked.
class FileEvents::Batch {
 public:
  explicit Batch(FileEvents& events)
      : events_(events),
        suspects_(events.suspects_),
        root_(::open(events.root_path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
    if (inode_at(root_.get()) != events.root_) lose_track();
  }

  void add(const FileEvent& event) {
    if ((event.mask & FAN_Q_OVERFLOW) != 0) lose_track();
    if (!suspects_.is_complete) return;
    const std::optional<std::string> directory =
        event.directory ? directory_path(*event.directory) : std::nullopt;
    if (directory && event.name == ".") return add_path(*directory, false);
    if (directory) {
      if ((event.mask & kEntryEvents) != 0) add_path(*directory, false);
      const std::string path = (directory->empty() ? "" : *directory + "/") + event.name;
      add_path(path, (event.mask & FAN_ONDIR) != 0 && (event.mask & kEntryEvents) != 0);
      if ((event.mask & kFileEvents) == 0 || !event.file || handle_of(path) == event.file) return;
    }
    // The file has got or lost a name, or was written through a name that is gone or outside the tree.
    if (event.file && files_.insert(*event.file).second) add_file(*event.file, false);
  }

  void add_open_file(const std::string& link) {
    KernelHandle handle;
    int mount = 0;
    // The link has the path of the process, which may see other mounts.
    if (name_to_handle_at(AT_FDCWD, link.c_str(), handle.get(), &mount, AT_SYMLINK_FOLLOW) == 0)
      add_file(handle, true);
    else if (errno != ENOENT && errno != ESRCH)
      lose_track();
  }

  void lose_track() {
    suspects_.paths.clear();
    suspects_.inodes.clear();
    suspects_.is_complete = false;
  }

 private:
  std::optional<KernelHandle> handle_of(const std::string& path) const {
    KernelHandle handle;
    int mount = 0;
    if (name_to_handle_at(root_.get(), path.c_str(), handle.get(), &mount, 0) != 0)
      return std::nullopt;
    return handle;
  }

  // Returns an empty handle if the file no longer exists.
  os::FileHandle open_handle(KernelHandle handle) {
    os::FileHandle file(open_by_handle_at(root_.get(), handle.get(), O_PATH | O_CLOEXEC));
    if (!file && errno != ESTALE && errno != ENOENT) lose_track();
    return file;
  }

  // Returns nothing if it is outside the tree.
  std::optional<std::string> inside(const std::string& absolute) {
    const std::string& root = events_.root_path_;
    if (absolute.empty()) lose_track();  // it is too long
    if (absolute == root) return std::string();
    if (!absolute.starts_with(root) || absolute[root.size()] != '/') return std::nullopt;
    return absolute.substr(root.size() + 1);
  }

  std::optional<std::string> directory_path(const KernelHandle& handle) {
    const auto [known, is_new] = directories_.try_emplace(handle);
    if (const os::FileHandle directory = is_new ? open_handle(handle) : os::FileHandle())
      known->second = inside(os::link_target(AT_FDCWD, directory.proc_path()));
    return known->second;
  }

  void add_file(const KernelHandle& handle, bool is_open) {
    const os::FileHandle file = open_handle(handle);
    struct stat info{};
    if (!file || fstat(file.get(), &info) != 0 || info.st_nlink == 0 || S_ISDIR(info.st_mode))
      return;
    const std::string absolute = os::link_target(AT_FDCWD, file.proc_path());
    const std::optional<std::string> path = inside(absolute);
    if (path && is_open && count(path->size())) suspects_.open_paths.insert(*path);
    if (path) add_path(*path, false);
    // The kernel may know no name of the file, or only one that was removed.
    struct stat named{};
    const bool has_other_name =
        info.st_nlink > 1 || lstat(absolute.c_str(), &named) != 0 || named.st_ino != info.st_ino;
    if (has_other_name && suspects_.inodes.insert({info.st_dev, info.st_ino}).second) count(0);
  }

  void add_path(const std::string& path, bool is_tree) {
    const auto [known, is_new] = suspects_.paths.try_emplace(path);
    known->second = known->second || is_tree;
    if (is_new) count(path.size());
  }

  bool count(size_t bytes) {
    events_.suspect_bytes_ += bytes + kSuspectOverheadBytes;
    if (events_.suspect_bytes_ <= kMaxSuspectBytes) return true;
    lose_track();
    return false;
  }

  FileEvents& events_;
  Suspects& suspects_;
  const os::FileHandle root_;
  std::map<KernelHandle, std::optional<std::string>> directories_;
  std::set<KernelHandle> files_;
};

Result<std::shared_ptr<FileEvents>> FileEvents::open(const layers::RootedDir& root) {
  if (!has_reliable_change_times(root.descriptor()))
    return unsupported("its file system may change without an event");
  std::shared_ptr<FileEvents> events(new FileEvents());
  events->root_ = inode_at(root.descriptor());
  events->root_path_ =
      os::link_target(AT_FDCWD, "/proc/self/fd/" + std::to_string(root.descriptor()));
  events->queue_ = os::FileHandle(fanotify_init(
      FAN_CLOEXEC | FAN_NONBLOCK | FAN_REPORT_DFID_NAME | FAN_REPORT_FID, O_RDONLY | O_CLOEXEC));
  if (!events->queue_ ||
      fanotify_mark(events->queue_.get(), FAN_MARK_ADD | FAN_MARK_FILESYSTEM,
                    kEntryEvents | kFileEvents | FAN_ONDIR, root.descriptor(), nullptr) != 0)
    return os::os_error("cannot watch its file system");
  ES_TRY(events->stop_, os::socket_pair());
  // Without its thread, the queue would overflow, which the kernel reports.
  const auto work = [self = events.get()](const loop::Job&) {
    self->run();
    return Status();
  };
  events->thread_.start(work, [](const Status&) {});
  return events;
}

FileEvents::~FileEvents() {
  shutdown(stop_.far.get(), SHUT_WR);
  thread_.wait_until_idle();
}

// To remove an event that the mark does not have changes nothing, and fails if there is no mark.
bool FileEvents::watches(const layers::RootedDir& root) const {
  return fanotify_mark(queue_.get(), FAN_MARK_REMOVE | FAN_MARK_FILESYSTEM, FAN_ACCESS,
                       root.descriptor(), nullptr) == 0 &&
         inode_at(root.descriptor()) == root_ &&
         os::link_target(AT_FDCWD, "/proc/self/fd/" + std::to_string(root.descriptor())) ==
             root_path_;
}

void FileEvents::run() {
  std::array files{pollfd{stop_.near.get(), POLLIN, 0}, pollfd{queue_.get(), POLLIN, 0}};
  while (poll(files.data(), files.size(), -1) > 0 || errno == EINTR) {
    if (poll(files.data(), 1, kEventDelayMs) > 0) return;
    const std::lock_guard lock(mutex_);
    drain();
  }
}

void FileEvents::drain() {
  std::string buffer(kEventBufferBytes, '\0');
  for (int reads = 0; reads < kMaxReadsPerDrain; ++reads) {
    const ssize_t size = read(queue_.get(), buffer.data(), buffer.size());
    if (size < 0 && errno == EAGAIN) return;
    Batch batch(*this);
    if (size <= 0) return batch.lose_track();
    for (std::string_view rest(buffer.data(), static_cast<size_t>(size)); !rest.empty();)
      batch.add(take_event(rest));
  }
}

// A file that is closed after the search has an event, so the queue comes second.
void FileEvents::collect(const layers::RootedDir& root) {
  const bool has_mount = has_inner_mount(root, root_path_);
  const Status searched = visit_open_files(root_.device, [this](uint64_t, const std::string& link) {
    const std::lock_guard lock(mutex_);
    Batch(*this).add_open_file(link);
  });
  const std::lock_guard lock(mutex_);
  drain();
  if (std::exchange(had_inner_mount_, has_mount) || has_mount || !searched.ok())
    Batch(*this).lose_track();
}

Suspects FileEvents::take(const layers::RootedDir& root) {
  collect(root);
  const std::lock_guard lock(mutex_);
  suspect_bytes_ = 0;
  return std::exchange(suspects_, {});
}

Suspects FileEvents::peek(const layers::RootedDir& root) {
  collect(root);
  const std::lock_guard lock(mutex_);
  return suspects_;
}

bool FileEvents::has_lost_track() {
  const std::lock_guard lock(mutex_);
  drain();
  return !suspects_.is_complete;
}

}  // namespace es::mirrors
